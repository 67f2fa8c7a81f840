/* reader.h - a training data set in HDF5, read by rows, also when it is larger than memory.
 *
 * A data file holds for each split ("train", "test") a group with
 *     x  [rows, features ...]   features of one sample, of any whole or float type and any shape
 *     y  [rows]                 class of each sample, 0 .. classes-1, or a value to predict
 * Plain h5py datasets are enough. `onward import` adds these attributes to the group:
 *     classes  int64; 0 means values to predict; the default is the greatest class + 1
 *     scale    float64; value = x * scale in float32; the default is 1/255 for uint8, else 1
 *     shape    uint64 list; the extents of one sample
 * The file may also hold the texts class_names and feature_names. The optional float64 datasets
 * feature_offset and feature_unit bring the features to one scale. feature_fill holds what the
 * import filled in for missing values. Datasets may have any layout. Instead of groups the file may
 * hold x_train, y_train, x_test and y_test. */
#ifndef STORE_READER_H
#define STORE_READER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

struct reader;

enum { READER_SUM_BYTES = 33, READER_NAME_BYTES = 128 };

/* The location of a split: file, group and dataset names. */
struct reader_place {
    const char *path, *split;
    const char *x, *y; /* names of the datasets; NULL: x and y */
    bool has_no_y;     /* the rows are for prediction, so all classes read as 0 */
};

/* Consecutive rows. */
struct reader_run {
    uint64_t first, count;
};

/* Opens one split. cache_bytes: a split of at most this size is kept in memory whole (0: never).
 * Errors: NOT_FOUND, INPUT (file and dataset in the text), CORRUPT. */
int reader_open(const char *path, const char *split, size_t cache_bytes, struct reader **reader,
                struct error *error);
int reader_open_place(const struct reader_place *place, size_t cache_bytes, struct reader **reader,
                      struct error *error);
void reader_close(struct reader *reader);

uint64_t reader_rows(const struct reader *reader);
uint64_t reader_features(const struct reader *reader);
/* Returns the bytes that a row takes in memory, with its class. */
uint64_t reader_row_bytes(const struct reader *reader);
bool reader_is_cached(const struct reader *reader);
/* Returns whether x is stored in chunks that are larger than a row. */
bool reader_is_chunked(const struct reader *reader);
/* Returns 0 if y holds values to predict rather than classes. */
uint32_t reader_classes(const struct reader *reader);
/* Returns whether the file states the number of classes. Otherwise it is derived from this
 * split. */
bool reader_has_class_count(const struct reader *reader);

/* Computes offsets and units if the file holds none. They are each feature's mean and standard
 * deviation over the first GiB of rows. */
int reader_find_units(struct reader *reader, struct error *error);
int reader_copy_units(struct reader *reader, const struct reader *from, struct error *error);
/* Sets the offsets and units of an existing model. They apply after reader_use_units. */
int reader_set_units(struct reader *reader, const double *offsets, const double *units,
                     struct error *error);
/* Makes a split for prediction read `fills` in place of missing values, and count those in *filled.
 * Without this call they read as NaN. */
int reader_fill_in(struct reader *reader, const double *fills, uint64_t *filled,
                   struct error *error);
/* Whether the first rows have features so large that a network learns little from them. */
bool reader_lacks_scale(struct reader *reader);

/* Makes later reads return (value - offset) / unit. Returns false if there are no offsets and
 * units. */
bool reader_use_units(struct reader *reader);

/* Reads rows indices[0..count-1] (any order, repeats allowed) as float32 [count, features] into x,
 * scaled, and their classes into y. */
int reader_rows_at(struct reader *reader, const uint64_t *indices, uint64_t count, float *x,
                   int32_t *y, struct error *error);
/* Works like reader_rows_at, for rows first .. first+count-1. */
int reader_rows_range(struct reader *reader, uint64_t first, uint64_t count, float *x, int32_t *y,
                      struct error *error);
/* Reads the targets (y) of these rows as numbers. */
int reader_values(struct reader *reader, uint64_t first, uint64_t count, double *values,
                  struct error *error);

/* Returns ONWARD_ERR_INPUT, naming row and feature, if a value is not finite, is marked as missing
 * (reader_marks.h), or is so large that it must mean missing data. Only the first 4 GiB of a split
 * are checked. */
int reader_check_values(struct reader *reader, struct error *error);
/* Returns ONWARD_ERR_INPUT if the two splits hold packed numbers (scale_factor, add_offset) that
 * cannot be learned as they are stored. */
int reader_check_packing(const struct reader *train, const struct reader *test,
                         struct error *error);

/* Computes a checksum of the stored features and classes. Above 1 GiB, it samples evenly spaced
 * pieces. */
int reader_sum(struct reader *reader, char sum[READER_SUM_BYTES], struct error *error);
bool reader_sum_is_sampled(const struct reader *reader);

/* Returns `count` names of READER_NAME_BYTES each from a dataset such as "class_names", or NULL if
 * there are none. The caller frees them. */
char *reader_names(const struct reader *reader, const char *dataset, uint64_t count);
/* Fills and returns `name` with the name of the column that y came from, or "" if unknown. */
char *reader_target(const struct reader *reader, char *name, size_t name_bytes);
/* The factor for stored values: 1/255 for bytes, unless the file gives another. */
float reader_scale(const struct reader *reader);
/* These return the features' offsets and units, or NULL if they are absent or not in use. */
const double *reader_offsets(const struct reader *reader);
const double *reader_units(const struct reader *reader);
/* Returns the features' fills, or NULL if the file has none. */
const double *reader_fills(const struct reader *reader);

#endif
