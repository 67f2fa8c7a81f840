/* reader.h - a training data set in HDF5, read by rows, also when it is larger than memory.
 *
 * A data file holds for each split ("train", "test") a group with
 *     x  [rows, features ...]   features of one sample, of any whole or float type and any shape
 *     y  [rows]                 class of each sample, 0 .. classes-1, or a value to predict
 * as h5py writes them or, with more about them, `onward import`: on the group the attributes
 * classes (int64, 0: values to predict; without it the greatest class + 1), scale (float64: value =
 * x * scale, computed in float32; without it 1/255 for uint8, else 1) and shape (uint64 list:
 * extents of one sample); in the file class_names, feature_names (texts), and feature_offset and
 * feature_unit (float64), by which features come to one scale. Datasets may have any layout.
 * Instead of groups the file may hold x_train, y_train, x_test and y_test. */
#ifndef STORE_READER_H
#define STORE_READER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "error.h"

struct reader;

enum { READER_SUM_BYTES = 33, READER_NAME_BYTES = 128 };

/* The location of a split: file, group and dataset names. */
struct reader_place {
    const char *path, *split;
    const char *x, *y; /* names of the datasets; NULL: x and y */
    bool has_no_y;     /* rows for a model: all classes read as 0 */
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
/* 0: y holds values to predict, not classes. */
uint32_t reader_classes(const struct reader *reader);
/* Whether the file says how many classes there are; else they are those of this split. */
bool reader_has_class_count(const struct reader *reader);

/* Finds offsets and units out of the rows themselves, where the file holds none: mean and standard
 * deviation of each feature, over the first GiB. */
int reader_find_units(struct reader *reader, struct error *error);
int reader_copy_units(struct reader *reader, const struct reader *from, struct error *error);
/* Offsets and units of a model that is there; reader_use_units takes them. */
int reader_set_units(struct reader *reader, const double *offsets, const double *units,
                     struct error *error);
/* Whether the first rows have features so large that a network learns little from them. */
bool reader_lacks_scale(struct reader *reader);

/* From now on features are (value - offset) / unit, if the file holds these; false: it does not. */
bool reader_use_units(struct reader *reader);

/* Rows indices[0..count-1] (any order, repeats allowed) as float32 [count, features] into x,
 * scaled, and their classes into y. */
int reader_rows_at(struct reader *reader, const uint64_t *indices, uint64_t count, float *x,
                   int32_t *y, struct error *error);
/* Rows first .. first+count-1. */
int reader_rows_range(struct reader *reader, uint64_t first, uint64_t count, float *x, int32_t *y,
                      struct error *error);
/* Reads the targets (y) of these rows as numbers. */
int reader_values(struct reader *reader, uint64_t first, uint64_t count, double *values,
                  struct error *error);

/* ONWARD_ERR_INPUT with row and feature where a value is not finite, or so large that it stands for
 * a missing one. Of a split of more than 4 GiB the first rows are looked at. */
int reader_check_values(struct reader *reader, struct error *error);

/* A checksum of features and classes as they are stored. Of more than 1 GiB it takes pieces that
 * are spread evenly. */
int reader_sum(struct reader *reader, char sum[READER_SUM_BYTES], struct error *error);

/* `count` names of READER_NAME_BYTES each, such as of the dataset "class_names" of the file: to be
 * freed; NULL: there are none. */
char *reader_names(const struct reader *reader, const char *dataset, uint64_t count);
/* The name of the column that y was in; "": it is not known. Returns name. */
char *reader_target(const struct reader *reader, char *name, size_t name_bytes);
/* The factor for stored values: 1/255 for bytes, unless the file gives another. */
float reader_scale(const struct reader *reader);
/* Offsets and units of features; NULL: there are none, or they are not used. */
const double *reader_offsets(const struct reader *reader);
const double *reader_units(const struct reader *reader);

#endif
