/* import.h - IDX (plain or gzip) and CSV into a data file for reader.h.
 *
 * Sizes are found first (for CSV by a whole first pass, which also checks every field), so that the
 * datasets of the output are contiguous: rows of one size, read at random, need no index of chunks.
 * Then rows are streamed in pieces; a file is never in memory whole. Splits must agree in the shape
 * of a sample. The output is written to a temporary name and renamed when whole: a failed import
 * leaves what was there before. Only a data file of an earlier import is replaced. */
#ifndef STORE_IMPORT_H
#define STORE_IMPORT_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "error.h"

struct import_split {
    const char *name;     /* "train" or "test" */
    const char *features; /* IDX images, or the CSV file */
    const char *labels;   /* IDX labels; NULL for CSV */
};

/* 0 is always what the import finds out by itself. */
enum import_header { IMPORT_HEADER_AUTO, IMPORT_HEADER_YES, IMPORT_HEADER_NO };
enum import_missing {
    IMPORT_MISSING_REFUSE,
    IMPORT_MISSING_DROP,
    IMPORT_MISSING_MEAN,
    IMPORT_MISSING_KEEP /* as NaN */
};
enum import_target { IMPORT_TARGET_AUTO, IMPORT_TARGET_CLASS, IMPORT_TARGET_VALUE };
enum import_scaling { IMPORT_SCALING_AUTO, IMPORT_SCALING_YES, IMPORT_SCALING_NO };
enum { IMPORT_LABEL_AUTO = INT_MIN, IMPORT_NAME_BYTES = 128 };

/* The features that an already trained model expects. */
struct import_wanted {
    const char *names; /* of its features: texts of IMPORT_NAME_BYTES each; NULL: not known */
    uint64_t count;
    const char *target; /* what it predicts, which the rows need not have; NULL: not known */
};

struct import_options {
    /* Rows for a model, without classes: of a table the columns with the names of its features, in
     * their order, or all where it has no names. NULL: samples for a training. */
    const struct import_wanted *wanted;
    double scale;         /* value = x * scale for the reader; 0: 1/255 for IDX, 1 for CSV */
    double test_fraction; /* of the training samples: split off as split "test"; 0: none */

    /* CSV alone */
    int label_column; /* of the class, from 0; below 0 counts from the last; IMPORT_LABEL_AUTO:
                         the one whose name says so, else the last */
    const char *label_name;      /* the same by name; NULL: not given */
    const char *const *left_out; /* names of columns, or their numbers from 0 */
    uint32_t left_out_count;
    const char *const *texts; /* the same of columns to be taken as texts */
    uint32_t text_count;
    const char *encoding; /* as iconv knows it; NULL: UTF-8, or what the file shows */
    char decimal;         /* '.', ',' or 0 */
    enum import_header header;
    enum import_missing missing; /* rows without a value */
    enum import_target target;
    enum import_scaling scaling; /* features to one scale */

    /* Called at most ten times a second with rows done and rows in all (0: not known). May be NULL.
     */
    void (*progress)(void *context, const char *split, uint64_t done, uint64_t total);
    /* One line on how the input was understood, or a warning. May be NULL. */
    void (*tell)(void *context, bool is_warning, const char *line);
    void *context;
};

void import_options_init(struct import_options *options);

/* IDX of any numbers; labels from 0 to 255. Errors: ONWARD_ERR_INPUT (truncated, trailing bytes,
 * wrong magic, counts that differ ...), NOT_FOUND, NO_SPACE, IO, ARGUMENT, MEMORY. */
int import_idx(const struct import_split *splits, uint32_t split_count, const char *output,
               const struct import_options *options, struct error *error);

/* One sample a line, as spreadsheets, pandas and R write them; import_table.h says what is found
 * out, and how. Files with the name of one split, which follow each other, are read as one. The
 * columns of all files are matched with those of the first by name. Errors name file, line, column.
 */
int import_csv(const struct import_split *files, uint32_t file_count, const char *output,
               const struct import_options *options, struct error *error);

#endif
