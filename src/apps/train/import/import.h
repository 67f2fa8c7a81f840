/* import.h - converts IDX (plain or gzip) and CSV into a data file for reader.h.
 *
 * Sizes are found first, so that the output's datasets can be contiguous and random reads need no
 * chunk index. For CSV this takes a whole first pass, which also checks every field. Then rows are
 * streamed in pieces; a file is never in memory whole. Splits must agree in the shape of a sample.
 * The output is written to a temporary name and renamed when whole: a failed import leaves what was
 * there before. Only a data file of an earlier import is replaced. */
#ifndef STORE_IMPORT_H
#define STORE_IMPORT_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

struct import_split {
    const char *name;     /* "train" or "test" */
    const char *features; /* IDX images, or the CSV file */
    const char *labels;   /* IDX labels; NULL for CSV */
};

/* In each enum, 0 is the default. AUTO lets the import decide from the data. */
enum import_header { IMPORT_HEADER_AUTO, IMPORT_HEADER_YES, IMPORT_HEADER_NO };
enum import_missing {
    IMPORT_MISSING_REFUSE,
    IMPORT_MISSING_DROP,
    IMPORT_MISSING_MEAN,
    IMPORT_MISSING_KEEP /* missing values become NaN */
};
enum import_target { IMPORT_TARGET_AUTO, IMPORT_TARGET_CLASS, IMPORT_TARGET_VALUE };
enum import_scaling { IMPORT_SCALING_AUTO, IMPORT_SCALING_YES, IMPORT_SCALING_NO };
enum { IMPORT_LABEL_AUTO = INT_MIN, IMPORT_NAME_BYTES = 128 };

/* The features that an already trained model expects. */
struct import_wanted {
    const char *names; /* the feature names, IMPORT_NAME_BYTES each; NULL if unknown */
    uint64_t count;
    const char *target; /* the predicted column, which the rows may lack; NULL if unknown */
};

struct import_options {
    /* If set, rows are imported without classes, for this model to predict. Columns are selected
     * and ordered by the model's feature names; without names, all are taken. NULL imports training
     * samples. */
    const struct import_wanted *wanted;
    double scale;         /* value = x * scale for the reader; 0: 1/255 for IDX, 1 for CSV */
    double test_fraction; /* this share of the training samples becomes the split "test" */

    /* The options from here to `scaling` apply only to CSV. */
    /* The class column counts from 0, or from the end if negative. IMPORT_LABEL_AUTO picks the
     * column whose name suggests a class, or else the last column. */
    int label_column;
    const char *label_name;      /* the class column by name, or NULL */
    const char *const *left_out; /* names of columns, or their numbers from 0 */
    uint32_t left_out_count;
    const char *const *texts; /* the columns to read as text, given like `left_out` */
    uint32_t text_count;
    const char *const *names; /* words such as NA that are classes or texts, and not missing */
    uint32_t name_count;
    const char *encoding; /* an iconv name; NULL detects it, defaulting to UTF-8 */
    char decimal;         /* '.', ',' or 0 */
    enum import_header header;
    enum import_missing missing; /* how to treat rows with a missing value */
    enum import_target target;
    enum import_scaling scaling; /* whether features are brought to a common scale */

    /* Called at most ten times a second with rows done and rows in all (0: not known). May be NULL.
     */
    void (*progress)(void *context, const char *split, uint64_t done, uint64_t total);
    /* Receives a warning, or a line on how the input was interpreted. May be NULL. */
    void (*tell)(void *context, bool is_warning, const char *line);
    void *context;
};

void import_options_init(struct import_options *options);

/* Imports IDX files of any element type, with labels from 0 to 255. Errors: ONWARD_ERR_INPUT
 * (truncated, trailing bytes, wrong magic, counts that differ ...), NOT_FOUND, NO_SPACE, IO,
 * ARGUMENT, MEMORY. */
int import_idx(const struct import_split *splits, uint32_t split_count, const char *output,
               const struct import_options *options, struct error *error);

/* Imports tables with one sample per line, as spreadsheets, pandas and R write them. import_table.h
 * describes how the format is detected. Consecutive files with the same split name are read as one.
 * The columns of all files are matched with those of the first by name. Errors name file, line,
 * column. */
int import_csv(const struct import_split *files, uint32_t file_count, const char *output,
               const struct import_options *options, struct error *error);

#endif
