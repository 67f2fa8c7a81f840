/* reader_scale.c - computes the scales of features if the data file does not hold them. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "apps/train/data/reader_internal.h"

static const uint64_t most_bytes = (uint64_t)1 << 30;
enum { LOOKED_AT_ROWS = 1000 };

/* Features with a root mean square above this are too large for a network to learn from. */
static const double large_scale = 30;

/* Leaves the means of the first `rows` rows in `sums`, and their standard deviations in `squares`.
 * Summing differences from the first row preserves precision. */
static int add_rows(struct reader *reader, uint64_t rows, double *sums, double *squares,
                    struct error *error)
{
    uint64_t features = reader->features, piece = PIECE_BYTES / (features * sizeof(float)) + 1;
    float *x = malloc(piece * features * sizeof *x);
    float *first = malloc(features * sizeof *first);
    int32_t *y = malloc(piece * sizeof *y);
    int code = x && y && first ? ONWARD_OK
                               : error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it",
                                           reader->where);
    for (uint64_t done = 0; done < rows && code == ONWARD_OK; done += piece) {
        uint64_t count = rows - done < piece ? rows - done : piece;
        code = reader_rows_range(reader, done, count, x, y, error);
        if (done == 0 && code == ONWARD_OK)
            memcpy(first, x, features * sizeof *first);
        for (uint64_t i = 0; code == ONWARD_OK && i < count * features; i++) {
            double difference = (double)x[i] - (double)first[i % features];
            sums[i % features] += difference;
            squares[i % features] += difference * difference;
        }
    }
    for (uint64_t i = 0; i < features && code == ONWARD_OK; i++) {
        double mean = sums[i] / (double)rows, variance = squares[i] / (double)rows - mean * mean;
        sums[i] = (double)first[i] + mean;
        squares[i] = variance > 0 ? sqrt(variance) : 0;
    }
    free(x);
    free(y);
    free(first);
    return code;
}

/* Computes means and standard deviations over the first rows. */
static int measure(struct reader *reader, uint64_t rows, double **means, double **deviations,
                   struct error *error)
{
    *means = calloc(reader->features, sizeof **means);
    *deviations = calloc(reader->features, sizeof **deviations);
    int code = *means && *deviations
                   ? add_rows(reader, rows, *means, *deviations, error)
                   : error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", reader->where);
    if (code == ONWARD_OK)
        return code;
    free(*means);
    free(*deviations);
    *means = *deviations = NULL;
    return code;
}

int reader_find_units(struct reader *reader, struct error *error)
{
    uint64_t rows = most_bytes / reader->row_bytes + 1;
    if (reader->offsets && reader->units)
        return ONWARD_OK;
    free(reader->offsets);
    free(reader->units);
    reader->offsets = reader->units = NULL;
    int code = measure(reader, rows < reader->rows ? rows : reader->rows, &reader->offsets,
                       &reader->units, error);
    for (uint64_t i = 0; i < reader->features && code == ONWARD_OK; i++)
        if (!(reader->units[i] > 0))
            reader->units[i] = 1;
    return code;
}

int reader_copy_units(struct reader *reader, const struct reader *from, struct error *error)
{
    return reader->offsets && reader->units
               ? ONWARD_OK
               : reader_set_units(reader, from->offsets, from->units, error);
}

int reader_set_units(struct reader *reader, const double *offsets, const double *units,
                     struct error *error)
{
    size_t bytes = reader->features * sizeof(double);
    free(reader->offsets);
    free(reader->units);
    reader->offsets = malloc(bytes);
    reader->units = malloc(bytes);
    if (!reader->offsets || !reader->units)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", reader->where);
    memcpy(reader->offsets, offsets, bytes);
    memcpy(reader->units, units, bytes);
    return ONWARD_OK;
}

int reader_fill_in(struct reader *reader, const double *fills, uint64_t *filled,
                   struct error *error)
{
    size_t bytes = reader->features * sizeof *fills;
    free(reader->missing.fills);
    reader->missing.fills = malloc(bytes);
    if (!reader->missing.fills)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", reader->where);
    memcpy(reader->missing.fills, fills, bytes);
    reader->missing.filled = filled;
    return ONWARD_OK;
}

bool reader_lacks_scale(struct reader *reader)
{
    double *means = NULL, *deviations = NULL;
    bool is_large = false;
    uint64_t rows = reader->rows < LOOKED_AT_ROWS ? reader->rows : LOOKED_AT_ROWS;
    if (reader->x_type == ONWARD_BYTE ||
        measure(reader, rows, &means, &deviations, NULL) != ONWARD_OK)
        return false;
    for (uint64_t i = 0; i < reader->features; i++)
        is_large = is_large || hypot(means[i], deviations[i]) > large_scale;
    free(means);
    free(deviations);
    return is_large;
}
