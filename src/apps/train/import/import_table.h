/* import_table.h - detects the format of a table from its first lines.
 *
 * The separator is the comma, semicolon, tab, bar or blank, whichever yields the most numbers.
 * Lines that begin with #, lines without a value, and titles (lines with one filled field) are
 * skipped. The next line is a header if it has column names or column numbers above numeric data.
 * An ambiguous table is refused, and the message names the option that decides. */
#ifndef STORE_IMPORT_TABLE_H
#define STORE_IMPORT_TABLE_H

#include "apps/train/import/import_internal.h"
#include "apps/train/import/import_text.h"

enum { COLUMN_TEXT_BYTES = FIELD_NAME_BYTES + 32 }; /* room for the result of table_column */
enum { PLACE_LABEL = -1, PLACE_LEFT_OUT = -2, NO_COLUMN = -1 };

struct table {
    const char *path;
    struct field_style style;
    uint64_t head_line; /* the last line above the data rows, or 0 */
    bool has_header;
    uint64_t names_line; /* the header's line; a line of units may follow it */
    bool has_row_names;  /* the first column names the rows and has no header field, as in R */
    uint64_t columns;
    uint64_t empty_columns; /* trailing columns that are empty because lines end with separators */
    char **names;           /* the column names; NULL without a header */
    char ***sorted;         /* the entries of `names`, in the order of strcasecmp */
    int32_t *places;        /* each column's feature index from 0, or a PLACE_ constant */
    bool *are_texts;        /* for each column, whether the first lines hold only text */
    uint64_t features;
    uint64_t label;        /* column of the class */
    bool is_label_guessed; /* the last column was chosen by default, not by its name */
};

int table_open(struct table *table, const char *path, const struct import_options *options,
               struct error *error);
void table_close(struct table *table);

/* Decides which column is the class, and which are features (import_columns.c). */
int table_place_columns(struct table *table, const struct import_options *options,
                        struct error *error);
/* Matches the columns of a further file with those of the first file. */
int table_match_columns(struct table *table, const struct table *first,
                        const struct import_options *options, struct error *error);

/* Returns the column with this name, or NO_COLUMN. An exact match wins over one that ignores case.
 * The search starts at `from` and wraps around. If `taken` is given, only columns that it marks
 * PLACE_LEFT_OUT can match. */
int64_t table_find_name(const struct table *table, const char *name, uint64_t from,
                        const int32_t *taken);
int table_make_places(struct table *table, int32_t place, struct error *error);
int table_leave_out(struct table *table, const struct import_options *options, struct error *error);

/* Formats a column for messages: "column 3", or "column 3 (width)" if it has a name. */
const char *table_column(const struct table *table, uint64_t column, char *text, size_t text_bytes);

/* A struct sample holds the first non-empty lines of a table (import_sample.c). */
enum { SAMPLE_LINES = 64 };
struct sample {
    struct sample_line {
        char *begin, *end;
        uint64_t number;
    } lines[SAMPLE_LINES], comment; /* the last comment above the lines; begin is NULL if none */
    uint32_t count;
};
int sample_read(struct sample *sample, const char *path, const char *encoding, struct error *error);
void sample_clear(struct sample *sample);
int sample_find_style(const struct sample *sample, const struct import_options *options,
                      const char *path, struct field_style *style, struct error *error);
/* Decides whether the line at `head` names the columns of the lines below it. */
int sample_find_header(const struct sample *sample, uint32_t head, const struct field_style *style,
                       const struct import_options *options, const char *path, bool *has_header,
                       struct error *error);
/* Whether the comment above a table names its columns, as numpy.savetxt writes a header. */
bool sample_has_named_comment(const struct sample *sample, const struct field_style *style,
                              uint64_t columns, struct sample_line *names);
/* Returns whether the line below a header holds units. Such a line has texts above numeric columns,
 * and no number. */
bool sample_is_units(const struct sample *sample, uint32_t at, const struct field_style *style);

#endif
