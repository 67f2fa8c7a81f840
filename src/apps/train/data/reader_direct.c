/* reader_direct.c - see reader_direct.h. */
#include "apps/train/data/reader_direct.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/train/data/reader_chunks.h"
#include "store/io/file.h"
#include "store/io/read_queue.h"

struct direct {
    int descriptor;
    hid_t stored; /* the type of the elements in the file */
    int type;     /* the same as an enum onward_type, or 0 if the bytes need a conversion */
    uint64_t offset, row_length, row_bytes;
    struct read_queue *queue; /* NULL unless the page cache is bypassed */
    struct chunks *chunks;    /* NULL if the dataset is contiguous */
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

static bool find_rows(struct direct *direct, hid_t dataset)
{
    direct->chunks = chunks_open(dataset, direct->descriptor);
    if (direct->chunks)
        return true;
    direct->offset = H5Dget_storage_size(dataset) > 0 ? H5Dget_offset(dataset) : HADDR_UNDEF;
    return direct->offset != HADDR_UNDEF;
}

struct direct *direct_open(hid_t dataset, uint64_t row_length)
{
    struct direct *direct = malloc(sizeof *direct);
    if (!direct)
        return NULL;
    hid_t stored = H5Dget_type(dataset);
    *direct = (struct direct){.descriptor = open_again(dataset),
                              .stored = stored,
                              .type = h5_type_of(stored),
                              .row_length = row_length,
                              .row_bytes = row_length * H5Tget_size(stored)};
    if (direct->descriptor >= 0 && direct->row_bytes > 0 && find_rows(direct, dataset))
        return direct;
    direct_close(direct);
    return NULL;
}

void direct_close(struct direct *direct)
{
    if (!direct)
        return;
    chunks_close(direct->chunks);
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
    if (direct->chunks)
        return false;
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

void direct_fetch(const struct direct *direct, const struct reader_run *runs, size_t count,
                  struct ahead *ahead)
{
    for (size_t i = 0; i < count; i++) {
        if (direct->chunks)
            chunks_fetch(direct->chunks, runs[i].first, runs[i].count, ahead);
        else
            ahead_add(ahead, direct->descriptor, direct->offset + runs[i].first * direct->row_bytes,
                      runs[i].count * direct->row_bytes);
    }
    if (count > 0)
        ahead_wake(ahead);
}

uint64_t direct_rows_read(const struct direct *direct)
{
    return direct->chunks ? chunks_rows_read(direct->chunks) : 1;
}

void direct_bypass_cache(struct direct *direct, uint64_t most_rows)
{
    if (!direct->queue && !direct->chunks)
        direct->queue = read_queue_open(direct->descriptor, most_rows * direct->row_bytes);
}

bool direct_queue(const struct direct *direct, uint64_t first, uint64_t count)
{
    return direct->queue &&
           read_queue_add(direct->queue, direct->offset + first * direct->row_bytes,
                          count * direct->row_bytes);
}
