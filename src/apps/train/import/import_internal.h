/* import_internal.h - what the importers share: checked options, the output file, progress. */
#ifndef STORE_IMPORT_INTERNAL_H
#define STORE_IMPORT_INTERNAL_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>

#include "apps/train/import/import.h"
#include "apps/train/import/import_field.h"

enum {
    IMPORT_MAX_SPLITS = 16,
    IMPORT_MAX_FILES = 1024,
    IMPORT_MAX_DIMS = 4,           /* the most dimensions of an IDX file */
    IMPORT_MAX_FEATURES = 1 << 28, /* the most features of one sample */
    IMPORT_PIECE_BYTES = 1 << 20,  /* the size of a streamed piece, unless one row is larger */
    IMPORT_MAX_LABEL = 65535
};

/* The sizes of a split, as the first pass found them, and the offsets of its rows in the output. */
struct import_layout {
    const char *name;
    int x_type; /* ONWARD_BYTE or ONWARD_FLOAT */
    int y_type; /* ONWARD_INT32 for classes, ONWARD_DOUBLE for values to predict, 0 without y */
    uint64_t rows, features;
    uint64_t written; /* the rows written so far; used only for tables */
    int shape_ndims;  /* the dimensions of one sample */
    uint64_t shape[IMPORT_MAX_DIMS];
    uint64_t x_offset, y_offset;
};

/* The description of a data file, common to all its splits. */
struct import_content {
    struct import_layout *layouts;
    uint32_t layout_count;
    uint32_t classes; /* 0 if y holds values to predict */
    double scale;
    const char *class_names, *feature_names; /* texts of FIELD_NAME_BYTES each; NULL: none */
    const char *target_name;                 /* the name of y's column, or NULL */
    const double *offsets, *units, *fills;   /* one value per feature, or NULL */
};

/* The two layouts that receive a source's rows when a test fraction is split off. */
struct import_parts {
    const struct import_options *options;
    struct import_layout layouts[2]; /* the training split, then the test split */
    uint64_t next[2];                /* rows that were written to each */
};
void import_split_off(struct import_parts *parts, const struct import_layout *source,
                      const struct import_options *options);

struct import_output {
    struct import_parts *parts; /* NULL if each source fills a single layout */
    const char *path;
    char temporary[PATH_MAX];
    int fd;
};

/* Checks the number and names of the splits, and that each has its files. Without label files, a
 * split may have several consecutive entries. */
int import_check_splits(const struct import_split *splits, uint32_t split_count, bool with_labels,
                        const struct import_options *options, struct error *error);

/* Returns ONWARD_ERR_INPUT if an existing `output` is one of the inputs, or is not a data file from
 * an earlier import. */
int import_check_target(const struct import_split *splits, uint32_t split_count, const char *output,
                        struct error *error);

/* Lays the output out under a temporary name. After success, call import_finish. */
int import_create(struct import_output *output, const char *path,
                  const struct import_content *content, struct error *error);
/* Writes rows first .. first+rows-1 of x and y, given in their stored types. A NULL x or y is
 * skipped. */
int import_write(struct import_output *output, const struct import_layout *layout, uint64_t first,
                 uint64_t rows, const void *x, const void *y, struct error *error);
/* Publishes the output if `code` is ONWARD_OK, and removes it otherwise. */
int import_finish(struct import_output *output, int code, struct error *error);

/* Hands a line to options->tell. */
void import_tell(const struct import_options *options, bool is_warning, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Returns whether options->test_fraction moves this row of the first split to the test split. The
 * pseudo-random choice depends only on the row number. */
bool import_is_test_row(const struct import_options *options, uint64_t row);
/* Refuses a fraction that leaves one of the two parts without a sample. */
int import_check_fraction(const struct import_content *content, struct error *error);
/* Tells the user if training will lack a test split. */
void import_tell_test(const struct import_content *content, const struct import_options *options);

/* Returns how many rows are streamed at a time. */
uint64_t import_piece_rows(const struct import_layout *layout);

/* Calls options->progress if a tenth of a second has passed since the last call, or at the end
 * (done == total). *last_us is 0 at first. */
void import_report(const struct import_options *options, const char *split, uint64_t done,
                   uint64_t total, int64_t *last_us);

#endif
