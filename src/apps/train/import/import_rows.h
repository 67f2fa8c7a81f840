/* import_rows.h - reads the samples of a table one at a time, as numbers. */
#ifndef STORE_IMPORT_ROWS_H
#define STORE_IMPORT_ROWS_H

#include "apps/train/import/import_texts.h"

struct rows {
    const struct table *table;
    const struct texts *texts;
    bool notes_texts; /* texts are being collected; otherwise they are looked up */
    const struct import_options *options;
    struct text_file text;
    double *values;         /* the row's feature columns; NaN marks a missing value */
    bool has_taken;         /* an earlier row was accepted */
    struct field label;     /* the row's class field, which points into `line` */
    uint64_t empty_line;    /* a line of only separators since the last row, or 0 */
    uint64_t missing_count; /* rows skipped because a value is missing */
    /* The first word such as NA that was taken for a missing class or text, or "". */
    char missing_word[FIELD_SHOWN_BYTES + 4];
    uint64_t missing_column;
    uint64_t header_count; /* how often the header was repeated between rows */
    /* Counts texts absent from the training samples. The next two fields describe the first one. */
    uint64_t unknown_count;
    uint64_t unknown_column;
    char unknown[FIELD_SHOWN_BYTES + 4];
};

int rows_open(struct rows *rows, const struct table *table, const struct texts *texts,
              const struct import_options *options, struct error *error);
void rows_close(struct rows *rows);

/* *found is false at the end. Errors name file, line and column. */
int rows_next(struct rows *rows, bool *found, struct error *error);

/* Reports a bad field of the current row as "FILE:LINE: COLUMN: expected THIS, found "THAT"". */
int rows_refuse(const struct rows *rows, uint64_t column, const struct field *field,
                const char *expected, struct error *error);

#endif
