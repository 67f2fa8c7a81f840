/* reader_check.c - checks that a split's values are fit for training, and computes its checksum. */
#include "apps/train/data/reader_internal.h"
#include "store/io/hash.h"
#include "store/result/result_names.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const uint64_t most_checked_bytes = (uint64_t)4 << 30, most_summed_bytes = (uint64_t)1 << 30;

/* A value this large may be a fill value that stands for missing data. */
static const float large_value = 1e18F;

/* Returns stored rows of x, either from the cache or read into `room`. Returns NULL on failure. */
static const void *get_rows(const struct reader *reader, uint64_t first, uint64_t count, void *room,
                            struct error *error)
{
    if (reader->x_cache)
        return (const char *)reader->x_cache + first * reader->row_bytes;
    return reader_read_x(reader, first, count, room, error) == ONWARD_OK ? room : NULL;
}

/* Returns the index of the first non-finite or very large value from `from` on, or `count`. */
static uint64_t find_large(const float *x, uint64_t from, uint64_t count)
{
    uint64_t large = 0;
#pragma omp simd reduction(+ : large)
    for (uint64_t i = from; i < count; i++)
        large += !(fabsf(x[i]) < large_value);
    if (large == 0)
        return count;
    while (from < count && fabsf(x[from]) < large_value)
        from++;
    return from;
}

/* Returns whether x[at] dwarfs the same feature in another row of this piece. Such a value stands
 * for missing data. */
static bool dwarfs_others(const struct reader *reader, const float *x, uint64_t at, uint64_t count)
{
    for (uint64_t i = at % reader->features; i < count; i += reader->features)
        if (x[i] != 0 && fabsf(x[i]) <= fabsf(x[at]) / large_value)
            return true;
    return false;
}

static float value_at(const struct reader *reader, const void *x, uint64_t at)
{
    return reader->x_type == ONWARD_BYTE ? ((const uint8_t *)x)[at] : ((const float *)x)[at];
}

/* Returns the index of the piece's first value that is unfit for training, or `count`. */
static uint64_t find_bad(const struct reader *reader, const void *stored, uint64_t count)
{
    for (uint64_t at = 0; at < count && marks_exist(&reader->missing.x); at++)
        if (marks_find(&reader->missing.x, value_at(reader, stored, at)))
            return at;
    if (reader->x_type == ONWARD_BYTE)
        return count;
    const float *x = stored;
    uint64_t at = find_large(x, 0, count);
    while (at < count && isfinite(x[at]) && !dwarfs_others(reader, x, at, count))
        at = find_large(x, at + 1, count);
    return at;
}

static int refuse_value(const struct reader *reader, uint64_t at, float value, struct error *error)
{
    uint64_t row = at / reader->features, feature = at % reader->features;
    char *names = reader_names(reader, "feature_names", reader->features);
    char name[READER_NAME_BYTES + 4] = "";
    if (names && names[feature * READER_NAME_BYTES])
        snprintf(name, sizeof name, " (%s)", names + feature * READER_NAME_BYTES);
    free(names);
    const char *mark = marks_find(&reader->missing.x, value);
    if (mark)
        return error_set(
            error, ONWARD_ERR_INPUT,
            "%s: row %" PRIu64 ", feature %" PRIu64 "%s is %g, which is missing by %s, "
            "expected a number: leave such rows out or fill them in; rows are counted from 0",
            reader->where, row, feature, name, (double)value, mark);
    return error_set(error, ONWARD_ERR_INPUT,
                     "%s: row %" PRIu64 ", feature %" PRIu64 "%s is %g%s; rows are counted from 0",
                     reader->where, row, feature, name, (double)value,
                     isfinite(value) ? ", which stands for a missing value, expected a number"
                                     : ", expected a finite number");
}

int reader_check_values(struct reader *reader, struct error *error)
{
    H5_QUIET;
    uint64_t rows = reader->rows, piece = PIECE_BYTES / reader->row_bytes + 1;
    int code = ONWARD_OK;
    if (reader->x_type != ONWARD_FLOAT && !marks_exist(&reader->missing.x))
        return ONWARD_OK;
    if (rows > most_checked_bytes / reader->row_bytes)
        rows = most_checked_bytes / reader->row_bytes;
    void *room = malloc(piece * reader->row_bytes);
    if (!room)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", reader->where);
    for (uint64_t first = 0; first < rows && code == ONWARD_OK; first += piece) {
        uint64_t count = rows - first < piece ? rows - first : piece;
        const void *x = get_rows(reader, first, count, room, error);
        uint64_t bad = x ? find_bad(reader, x, count * reader->features) : 0;
        if (!x)
            code = error ? error->code : ONWARD_ERR_IO;
        else if (bad < count * reader->features)
            code = refuse_value(reader, first * reader->features + bad, value_at(reader, x, bad),
                                error);
    }
    free(room);
    return code;
}

static bool are_packed_alike(const struct marks *one, const struct marks *other)
{
    return one->scale_factor == other->scale_factor && one->add_offset == other->add_offset;
}

/* Features may stay packed if both splits have one packing: a model learns any linear scale. */
int reader_check_packing(const struct reader *train, const struct reader *test, struct error *error)
{
    static const struct marks unpacked = {.scale_factor = 1};
    bool has_packed_y = !are_packed_alike(&train->missing.y, &unpacked) ||
                        !are_packed_alike(&test->missing.y, &unpacked);
    if (!has_packed_y && are_packed_alike(&train->missing.x, &test->missing.x))
        return ONWARD_OK;
    return error_set(
        error, ONWARD_ERR_INPUT,
        "%s: %s, expected unpacked numbers: store value * scale_factor + add_offset", train->where,
        has_packed_y ? "y is packed" : "x is packed in another way than in the test split");
}

static uint64_t sum_stride(const struct reader *reader)
{
    return reader->rows / (most_summed_bytes / reader->row_bytes + 1) + 1;
}

bool reader_sum_is_sampled(const struct reader *reader)
{
    return sum_stride(reader) > 1;
}

/* Adds every stride-th piece of rows. */
static int sum_rows(const struct reader *reader, XXH3_state_t *state, uint64_t piece, void *room,
                    struct error *error)
{
    uint64_t pieces = (reader->rows + piece - 1) / piece;
    uint64_t stride = sum_stride(reader);
    for (uint64_t i = 0; i < pieces; i += stride) {
        uint64_t first = i * piece;
        uint64_t count = reader->rows - first < piece ? reader->rows - first : piece;
        const void *x = get_rows(reader, first, count, room, error);
        if (!x)
            return error ? error->code : ONWARD_ERR_IO;
        XXH3_128bits_update(state, x, count * reader->row_bytes);
        int code = reader_read_y(reader, first, count, ONWARD_DOUBLE, room, error);
        if (code != ONWARD_OK)
            return code;
        XXH3_128bits_update(state, room, count * sizeof(double));
    }
    return ONWARD_OK;
}

int reader_sum(struct reader *reader, char sum[READER_SUM_BYTES], struct error *error)
{
    H5_QUIET;
    uint64_t piece = PIECE_BYTES / reader->row_bytes + 1;
    uint64_t row_bytes = reader->row_bytes > sizeof(double) ? reader->row_bytes : sizeof(double);
    XXH3_state_t *state = XXH3_createState();
    void *room = malloc(piece * row_bytes);
    int code = state && room ? ONWARD_OK
                             : error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it",
                                         reader->where);
    if (code == ONWARD_OK) {
        XXH3_128bits_reset(state);
        code = sum_rows(reader, state, piece, room, error);
    }
    if (code == ONWARD_OK)
        hash_text(XXH3_128bits_digest(state), sum);
    XXH3_freeState(state);
    free(room);
    return code;
}

char *reader_names(const struct reader *reader, const char *dataset, uint64_t count)
{
    H5_QUIET;
    return names_get(reader->file, dataset, READER_NAME_BYTES, count);
}

char *reader_target(const struct reader *reader, char *name, size_t name_bytes)
{
    H5_QUIET;
    if (H5Aexists(reader->file, "target_name") <= 0 ||
        h5_get_text(reader->file, "target_name", reader->where, name, name_bytes, NULL) !=
            ONWARD_OK)
        name[0] = '\0';
    return name;
}
