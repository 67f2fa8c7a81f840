/* reader_direct.c - see reader_direct.h. */
#include "reader_direct.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "file.h"
#include "read_queue.h"

/* Linux cuts a longer request to the disk's read-ahead size, which is 128 KiB by default. */
enum { FETCH_BYTES = 128 << 10 };

struct direct {
    int descriptor;
    hid_t stored; /* the type of the elements in the file */
    int type;     /* the same as an enum onward_type, or 0 if the bytes need a conversion */
    uint64_t offset, row_length, row_bytes;
    struct read_queue *queue; /* NULL unless the page cache is bypassed */
};

/* Opens the dataset's file again, so that advice to the kernel leaves HDF5's own reads alone. The
 * path would not do: the file may have been replaced, or the dataset may be an external link. */
static int open_again(hid_t dataset)
{
    char path[48];
    void *handle = NULL;
    H5_AUTO hid_t file = H5Iget_file_id(dataset);
    /* The handle is a file descriptor only with HDF5's default driver. */
    if (file < 0 || getenv("HDF5_DRIVER") || H5Fget_vfd_handle(file, H5P_DEFAULT, &handle) < 0)
        return -1;
    snprintf(path, sizeof path, "/proc/self/fd/%d", *(const int *)handle);
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    if (descriptor >= 0)
        (void)posix_fadvise(descriptor, 0, 0, POSIX_FADV_RANDOM);
    return descriptor;
}

struct direct *direct_open(hid_t dataset, uint64_t row_length)
{
    haddr_t offset = H5Dget_storage_size(dataset) > 0 ? H5Dget_offset(dataset) : HADDR_UNDEF;
    struct direct *direct = offset == HADDR_UNDEF ? NULL : malloc(sizeof *direct);
    if (!direct)
        return NULL;
    hid_t stored = H5Dget_type(dataset);
    *direct = (struct direct){.descriptor = open_again(dataset),
                              .stored = stored,
                              .type = h5_type_of(stored),
                              .offset = offset,
                              .row_length = row_length,
                              .row_bytes = row_length * H5Tget_size(stored)};
    if (direct->descriptor >= 0 && direct->row_bytes > 0)
        return direct;
    direct_close(direct);
    return NULL;
}

void direct_close(struct direct *direct)
{
    if (!direct)
        return;
    if (direct->descriptor >= 0)
        close(direct->descriptor);
    read_queue_close(direct->queue);
    h5_close(&direct->stored);
    free(direct);
}

static bool read_stored(const struct direct *direct, uint64_t first, uint64_t count, void *rows)
{
    size_t bytes = count * direct->row_bytes;
    uint64_t offset = direct->offset + first * direct->row_bytes;
    if (direct->queue && read_queue_take(direct->queue, offset, bytes, rows))
        return true;
    return file_read_at(direct->descriptor, rows, bytes, offset, "", NULL) == ONWARD_OK;
}

bool direct_read(const struct direct *direct, uint64_t first, uint64_t count, int type, void *rows)
{
    if (type == direct->type)
        return read_stored(direct, first, count, rows);
    size_t length = count * direct->row_length, bytes = length * h5_type_bytes(type);
    size_t stored_bytes = count * direct->row_bytes;
    void *room = malloc(bytes > stored_bytes ? bytes : stored_bytes); /* HDF5 converts in place */
    bool is_read = room && read_stored(direct, first, count, room) &&
                   H5Tconvert(direct->stored, h5_type(type), length, room, NULL, H5P_DEFAULT) >= 0;
    if (is_read)
        memcpy(rows, room, bytes);
    free(room);
    return is_read;
}

void direct_fetch(const struct direct *direct, uint64_t first, uint64_t count)
{
    uint64_t at = direct->offset + first * direct->row_bytes, end = at + count * direct->row_bytes;
    while (at < end) {
        uint64_t border = (at / FETCH_BYTES + 1) * FETCH_BYTES, next = border < end ? border : end;
        (void)posix_fadvise(direct->descriptor, (off_t)at, (off_t)(next - at), POSIX_FADV_WILLNEED);
        at = next;
    }
}

void direct_bypass_cache(struct direct *direct, uint64_t most_rows)
{
    if (!direct->queue)
        direct->queue = read_queue_open(direct->descriptor, most_rows * direct->row_bytes);
}

bool direct_queue(const struct direct *direct, uint64_t first, uint64_t count)
{
    return direct->queue &&
           read_queue_add(direct->queue, direct->offset + first * direct->row_bytes,
                          count * direct->row_bytes);
}
