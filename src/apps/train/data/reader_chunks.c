/* reader_chunks.c - see reader_chunks.h.
 *
 * H5Dget_chunk_info may walk the whole index to find one chunk, and most releases of HDF5 1.10 lack
 * H5Dchunk_iter. H5Dread_chunk searches the index in logarithmic time. The dataset is therefore
 * opened a second time, through a driver that notes the place of a chunk instead of reading it. */
#include "apps/train/data/reader_chunks.h"

#include <limits.h>
#include <stdlib.h>

#include "store/io/h5_driver.h"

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

struct chunks *chunks_open(hid_t dataset, int descriptor)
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

void chunks_close(struct chunks *chunks)
{
    if (chunks)
        h5_close(&chunks->dataset);
    free(chunks);
}

uint64_t chunks_rows_read(const struct chunks *chunks)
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

void chunks_fetch(struct chunks *chunks, uint64_t first, uint64_t count, struct ahead *ahead)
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
