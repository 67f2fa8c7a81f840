/* reader_direct.c - see reader_direct.h. */
#include "apps/train/data/reader_direct.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/train/data/reader_ahead.h"
#include "store/io/file.h"
#include "store/io/h5.h"
#include "store/io/h5_driver.h"
#include "store/io/read_queue.h"

struct direct {
    int descriptor;
    hid_t stored; /* the type of the elements in the file */
    int type;     /* the same as an enum onward_type, or 0 if the bytes need a conversion */
    uint64_t offset, row_length, row_bytes;
    struct read_queue *queue; /* NULL unless the page cache is bypassed */
    struct chunks *chunks;    /* NULL if the dataset is contiguous */
};

/* ---- chunks ----
 * Finds the bytes of a file that HDF5 reads for rows of a chunked dataset. H5Dget_chunk_info may
 * walk the whole index to find one chunk, and most releases of HDF5 1.10 lack H5Dchunk_iter.
 * H5Dread_chunk searches the index in logarithmic time. The dataset is therefore opened a second
 * time, through a driver that notes the place of a chunk instead of reading it. */

struct chunks;

/* HDF5 before 1.10.3 cannot locate a chunk, so none is read ahead. */
#if !H5_VERSION_GE(1, 10, 3)
#undef H5Dread_chunk
#define H5Dread_chunk(dataset, transfer, corner, filters, buffer) ((void)filters, (void)buffer, -1)
#endif

struct chunks {
    int descriptor, ndims;
    hid_t dataset;          /* opened through the locating driver */
    struct file_span found; /* the driver's answer */
    hsize_t extents[H5S_MAX_RANK], chunk_extents[H5S_MAX_RANK];
    bool is_read_whole;
};

static bool read_extents(struct chunks *chunks, hid_t dataset, hid_t creation)
{
    H5_AUTO hid_t space = H5Dget_space(dataset);
    chunks->ndims = H5Sget_simple_extent_dims(space, chunks->extents, NULL);
    bool is_valid = chunks->ndims > 0 &&
                    H5Pget_chunk(creation, H5S_MAX_RANK, chunks->chunk_extents) == chunks->ndims;
    for (int i = 0; is_valid && i < chunks->ndims; i++)
        is_valid = chunks->chunk_extents[i] > 0;
    return is_valid;
}

/* HDF5 reads a whole chunk if the chunk is filtered, as by compression, or fits the chunk cache.
 * From any other chunk HDF5 reads only the rows that were asked for. */
static bool is_read_whole(const struct chunks *chunks, hid_t dataset, hid_t creation)
{
    H5_AUTO hid_t access = H5Dget_access_plist(dataset);
    H5_AUTO hid_t type = H5Dget_type(dataset);
    size_t cache_bytes = 0;
    uint64_t bytes = H5Tget_size(type);
    for (int i = 0; i < chunks->ndims; i++)
        bytes *= chunks->chunk_extents[i];
    return H5Pget_nfilters(creation) != 0 ||
           H5Pget_chunk_cache(access, NULL, &cache_bytes, NULL) < 0 || bytes <= cache_bytes;
}

static hid_t open_for_locating(struct chunks *chunks, hid_t dataset)
{
    char name[PATH_MAX];
    H5_AUTO hid_t file = locating_driver_open(chunks->descriptor, &chunks->found);
    if (file < 0 || H5Iget_name(dataset, name, sizeof name) <= 0)
        return H5I_INVALID_HID;
    return H5Dopen2(file, name, H5P_DEFAULT); /* The dataset keeps its file open. */
}

static void chunks_close(struct chunks *chunks)
{
    if (chunks)
        h5_close(&chunks->dataset);
    free(chunks);
}

/* `descriptor` is the dataset's file, and must outlive the result. Returns NULL if the dataset is
 * not chunked or resources are short. */
static struct chunks *chunks_open(hid_t dataset, int descriptor)
{
    H5_AUTO hid_t creation = H5Dget_create_plist(dataset);
    bool is_chunked = creation >= 0 && H5Pget_layout(creation) == H5D_CHUNKED;
    struct chunks *chunks = is_chunked ? calloc(1, sizeof *chunks) : NULL;
    if (!chunks)
        return NULL;
    chunks->descriptor = descriptor;
    chunks->dataset = open_for_locating(chunks, dataset);
    if (chunks->dataset < 0 || !read_extents(chunks, dataset, creation)) {
        chunks_close(chunks);
        return NULL;
    }
    chunks->is_read_whole = is_read_whole(chunks, dataset, creation);
    return chunks;
}

/* Returns how many rows HDF5 reads from the file in order to deliver one. */
static uint64_t chunks_rows_read(const struct chunks *chunks)
{
    return chunks->is_read_whole ? chunks->chunk_extents[0] : 1;
}

/* Queues rows first .. end-1 of the chunk that begins at `corner`. A chunk that was never written
 * has no place in the file. */
static void fetch_chunk(struct chunks *chunks, const hsize_t *corner, uint64_t first, uint64_t end,
                        struct ahead *ahead)
{
    uint32_t filters;
    char never_written;
    if (H5Dread_chunk(chunks->dataset, H5P_DEFAULT, corner, &filters, &never_written) < 0)
        return;
    struct file_span span = chunks->found;
    if (!chunks->is_read_whole) {
        uint64_t row_bytes = span.bytes / chunks->chunk_extents[0];
        span.offset += (first - corner[0]) * row_bytes;
        span.bytes = (end - first) * row_bytes;
    }
    ahead_add(ahead, chunks->descriptor, span.offset, span.bytes);
}

/* Moves `corner` to the next chunk of the same rows. Returns false after the last chunk. */
static bool move_across(const struct chunks *chunks, hsize_t *corner)
{
    for (int i = chunks->ndims - 1; i > 0; i--) {
        corner[i] += chunks->chunk_extents[i];
        if (corner[i] < chunks->extents[i])
            return true;
        corner[i] = 0;
    }
    return false;
}

/* Queues the bytes that a read of these rows will need. Rows beyond the dataset are ignored. */
static void chunks_fetch(struct chunks *chunks, uint64_t first, uint64_t count, struct ahead *ahead)
{
    uint64_t height = chunks->chunk_extents[0];
    uint64_t end = first + count < chunks->extents[0] ? first + count : chunks->extents[0];
    while (first < end) {
        hsize_t corner[H5S_MAX_RANK] = {first - first % height};
        uint64_t next = corner[0] + height < end ? corner[0] + height : end;
        do
            fetch_chunk(chunks, corner, first, next, ahead);
        while (move_across(chunks, corner));
        first = next;
    }
}

/* ---- reading ---- */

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
