/* reader.c - reads rows of a data set; see reader.h.
 *
 * A split that fits the cache is read once. Bytes stay bytes there, and become float32 on request.
 * A larger split is read in runs of consecutive rows. Labels are checked when the split opens, so a
 * bad one shows before training. */
#include "apps/train/data/reader_internal.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>
#include <sys/mman.h>

#include "base/vectors.h"

uint64_t reader_rows(const struct reader *reader)
{
    return reader->rows;
}

uint64_t reader_features(const struct reader *reader)
{
    return reader->features;
}

uint64_t reader_row_bytes(const struct reader *reader)
{
    return reader->row_bytes + sizeof(int32_t);
}

bool reader_is_cached(const struct reader *reader)
{
    return reader->x_cache != NULL;
}

uint32_t reader_classes(const struct reader *reader)
{
    return reader->classes;
}

bool reader_has_class_count(const struct reader *reader)
{
    return reader->has_class_count;
}

bool reader_use_units(struct reader *reader)
{
    reader->uses_units = reader->offsets && reader->units;
    return reader->uses_units;
}

float reader_scale(const struct reader *reader)
{
    return reader->scale;
}

const double *reader_offsets(const struct reader *reader)
{
    return reader->uses_units ? reader->offsets : NULL;
}

const double *reader_units(const struct reader *reader)
{
    return reader->uses_units ? reader->units : NULL;
}

const double *reader_fills(const struct reader *reader)
{
    return reader->missing.fills;
}

static bool has_memory(uint64_t bytes)
{
    void *room = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (room == MAP_FAILED)
        return false;
    munmap(room, bytes);
    return true;
}

/* Returns the size of a chunk, which HDF5 reads at once. Returns 0 if the dataset is not chunked or
 * its chunk size is invalid. */
static uint64_t chunk_bytes(hid_t dataset, int ndims, int type)
{
    hsize_t extents[READER_MAX_DIMS] = {0};
    uint64_t dims[READER_MAX_DIMS], bytes = 0;
    H5_AUTO hid_t creation = H5Dget_create_plist(dataset);
    if (creation < 0 || H5Pget_layout(creation) != H5D_CHUNKED ||
        H5Pget_chunk(creation, ndims, extents) != ndims)
        return 0;
    for (int i = 0; i < ndims; i++)
        dims[i] = extents[i];
    return h5_array_bytes(type, ndims, dims, &bytes) ? bytes : 0;
}

bool reader_is_chunked(const struct reader *reader)
{
    H5_QUIET;
    return chunk_bytes(reader->x, reader->x_ndims, reader->x_type) > reader->row_bytes;
}

/* One of the two datasets of a split, as it is read. */
struct dataset_view {
    hid_t dataset;
    const char *name;
    int type, ndims;
    const hsize_t *extents;
    uint64_t row_bytes;
};

/* Decides whether a failed read means a bad file or a lack of memory. A damaged file may request
 * any amount of memory, and HDF5 does not say why a filter failed. The file is therefore blamed
 * only if the memory that the rows need is available. */
static int fail_rows(const struct reader *reader, const struct dataset_view *view, uint64_t first,
                     uint64_t count, struct error *error)
{
    struct error failed;
    h5_fail_reading(&failed, "%s: dataset %s: cannot read rows %" PRIu64 " + %" PRIu64,
                    reader->where, view->name, first, count);
    uint64_t chunk = chunk_bytes(view->dataset, view->ndims, view->type);
    uint64_t all = reader->rows * view->row_bytes;
    /* a chunk is held both as stored and decoded */
    uint64_t bytes = count * view->row_bytes + 2 * (chunk < all ? chunk : all);
    bool is_enough = has_memory(bytes);
    if (failed.code == ONWARD_ERR_MEMORY && is_enough)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%.500s; expected %" PRIu64 " bytes of memory to be enough", failed.text,
                         bytes);
    if (failed.code == ONWARD_ERR_CORRUPT && !is_enough)
        failed.code = ONWARD_ERR_MEMORY;
    return error_set(error, failed.code, "%s", failed.text);
}

static int read_slab(const struct reader *reader, const struct dataset_view *view, uint64_t first,
                     uint64_t count, void *buffer, struct error *error)
{
    hsize_t start[READER_MAX_DIMS] = {first}, extents[READER_MAX_DIMS];
    memcpy(extents, view->extents, sizeof extents);
    extents[0] = count;
    H5_AUTO hid_t file_space = H5Dget_space(view->dataset);
    H5_AUTO hid_t memory_space = H5Screate_simple(view->ndims, extents, NULL);
    H5_AUTO hid_t element = h5_create_type(view->type);
    if (file_space < 0 || memory_space < 0 || element < 0 ||
        H5Sselect_hyperslab(file_space, H5S_SELECT_SET, start, NULL, extents, NULL) < 0 ||
        H5Dread(view->dataset, element, memory_space, file_space, H5P_DEFAULT, buffer) < 0)
        return fail_rows(reader, view, first, count, error);
    return ONWARD_OK;
}

static void replace_missing(const struct reader *reader, float *x, uint64_t count)
{
    const struct missing *missing = &reader->missing;
    if (!missing->filled && !marks_exist(&missing->x))
        return;
    for (uint64_t i = 0; i < count; i++) {
        if (isfinite(x[i]) && !marks_find(&missing->x, x[i]))
            continue;
        x[i] = missing->filled ? (float)missing->fills[i % reader->features] : NAN;
        if (missing->filled)
            ++*missing->filled;
    }
}

int reader_read_x(const struct reader *reader, uint64_t first, uint64_t count, void *buffer,
                  struct error *error)
{
    const struct dataset_view view = {
        reader->x, "x", reader->x_type, reader->x_ndims, reader->x_extents, reader->row_bytes};
    int code = read_slab(reader, &view, first, count, buffer, error);
    if (code == ONWARD_OK && reader->missing.is_replaced && reader->x_type == ONWARD_FLOAT)
        replace_missing(reader, buffer, count * reader->features);
    return code;
}

int reader_read_y(const struct reader *reader, uint64_t first, uint64_t count, int type,
                  void *buffer, struct error *error)
{
    const struct dataset_view view = {
        reader->y, "y", type, reader->y_ndims, reader->y_extents, h5_type_bytes(type)};
    return read_slab(reader, &view, first, count, buffer, error);
}

/* Scales in double precision, because an offset may be much larger than its unit. */
WIDE_VECTORS static void use_units(const struct reader *reader, uint64_t rows, float *restrict x)
{
    const double *restrict offsets = reader->offsets, *restrict units = reader->units;
    for (uint64_t row = 0; row < rows; row++, x += reader->features) {
#pragma omp simd
        for (uint64_t i = 0; i < reader->features; i++)
            x[i] = (float)(((double)x[i] - offsets[i]) / units[i]);
    }
}

/* Converts stored rows to float32. This feeds every training step, and gcc vectorizes it at -O2
 * only when told to. */
WIDE_VECTORS static void convert(const struct reader *reader, const void *stored, uint64_t rows,
                                 float *restrict x)
{
    uint64_t length = rows * reader->features;
    const uint8_t *bytes = stored;
    const float *values = stored;
    const float scale = reader->scale;
    if (reader->x_type == ONWARD_BYTE) {
#pragma omp simd
        for (uint64_t i = 0; i < length; i++)
            x[i] = (float)bytes[i] * scale;
    } else {
#pragma omp simd
        for (uint64_t i = 0; i < length; i++)
            x[i] = values[i] * scale;
    }
    if (reader->uses_units)
        use_units(reader, rows, x);
}

void reader_convert(const struct reader *reader, const void *stored, float *x)
{
    convert(reader, stored, 1, x);
}

static void copy_cached(const struct reader *reader, uint64_t first, uint64_t count, float *x,
                        int32_t *y)
{
    convert(reader, (const char *)reader->x_cache + first * reader->row_bytes, count, x);
    memcpy(y, reader->y_cache + first, count * sizeof *y);
}

/* Reads consecutive rows, whose range the caller has checked. */
static int read_run(const struct reader *reader, uint64_t first, uint64_t count, float *x,
                    int32_t *y, struct error *error)
{
    if (reader->x_cache) {
        copy_cached(reader, first, count, x, y);
        return ONWARD_OK;
    }
    int code = ONWARD_OK;
    if (reader->y < 0)
        memset(y, 0, count * sizeof *y);
    else
        code = reader_read_y(reader, first, count, ONWARD_INT32, y, error);
    for (uint64_t done = 0; done < count && code == ONWARD_OK;
         done += reader->uncached.piece_rows) {
        uint64_t rows =
            count - done < reader->uncached.piece_rows ? count - done : reader->uncached.piece_rows;
        code = reader_read_x(reader, first + done, rows, reader->uncached.piece, error);
        if (code == ONWARD_OK)
            convert(reader, reader->uncached.piece, rows, x + done * reader->features);
    }
    return code;
}

static int check_range(const struct reader *reader, uint64_t first, uint64_t count,
                       struct error *error)
{
    if (first <= reader->rows && count <= reader->rows - first)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_ARGUMENT,
                     "%s: rows %" PRIu64 " + %" PRIu64 ", expected at most %" PRIu64, reader->where,
                     first, count, reader->rows);
}

int reader_rows_range(struct reader *reader, uint64_t first, uint64_t count, float *x, int32_t *y,
                      struct error *error)
{
    H5_QUIET;
    int code = check_range(reader, first, count, error);
    return code == ONWARD_OK && count > 0 ? read_run(reader, first, count, x, y, error) : code;
}

int reader_values(struct reader *reader, uint64_t first, uint64_t count, double *values,
                  struct error *error)
{
    H5_QUIET;
    int code = check_range(reader, first, count, error);
    return code == ONWARD_OK && count > 0
               ? reader_read_y(reader, first, count, ONWARD_DOUBLE, values, error)
               : code;
}

int reader_rows_at(struct reader *reader, const uint64_t *indices, uint64_t count, float *x,
                   int32_t *y, struct error *error)
{
    H5_QUIET;
    for (uint64_t i = 0; i < count; i++)
        if (indices[i] >= reader->rows)
            return error_set(error, ONWARD_ERR_ARGUMENT,
                             "%s: row %" PRIu64 ", expected 0 to %" PRIu64, reader->where,
                             indices[i], reader->rows - 1);
    for (uint64_t begin = 0, end; begin < count; begin = end) {
        for (end = begin + 1; end < count && indices[end] == indices[end - 1] + 1; end++)
            ;
        if (reader->x_cache && begin + PREFETCH_ROWS < count)
            reader_prefetch(reader, (const char *)reader->x_cache +
                                        indices[begin + PREFETCH_ROWS] * reader->row_bytes);
        int code = read_run(reader, indices[begin], end - begin, x + begin * reader->features,
                            y + begin, error);
        if (code != ONWARD_OK)
            return code;
    }
    return ONWARD_OK;
}
