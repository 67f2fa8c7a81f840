/* import_table.h - what the first lines of a table tell about it.
 *
 * Commas, semicolons, tabs, bars or blanks separate its columns: those that leave the most numbers.
 * Lines that begin with # and lines without a value are passed over, and so is a title, a line in
 * which one field has text. Then comes a header, if the names of columns stand above numbers, or if
 * column numbers do. Where several readings are possible the table is refused, with the option that
 * decides. */
#ifndef STORE_IMPORT_TABLE_H
#define STORE_IMPORT_TABLE_H

#include "import_internal.h"
#include "import_text.h"

enum { PLACE_LABEL = -1, PLACE_LEFT_OUT = -2, NO_COLUMN = -1 };

struct table {
    const char *path;
    struct field_style style;
    uint64_t head_line; /* the last one above the rows; 0: none */
    bool has_header;
    uint64_t names_line; /* of the header, below which a line with units may stand */
    bool has_row_names;  /* the first column, which the header does not name, as R writes it */
    uint64_t columns;
    uint64_t empty_columns; /* the last ones, where each line ends with separators */
    char **names;           /* of the columns; NULL without a header */
    int32_t *places;        /* of the columns: a feature from 0, or PLACE_ */
    bool *are_texts;        /* of the columns: whether the first lines have texts alone there */
    uint64_t features;
    uint64_t label;        /* column of the class */
    bool is_label_guessed; /* it is the last one, and nothing says so */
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

/* The column of that name, else the one that differs in letter case alone, else NO_COLUMN. It is
 * looked for from `from` on and round; columns for which `taken` has no PLACE_LEFT_OUT are passed
 * over. */
int64_t table_find_name(const struct table *table, const char *name, uint64_t from,
                        const int32_t *taken);
int table_make_places(struct table *table, int32_t place, struct error *error);
int table_leave_out(struct table *table, const struct import_options *options, struct error *error);

/* "column 3" or, where it has a name, "column 3 (width)". */
const char *table_column(const struct table *table, uint64_t column, char *text, size_t text_bytes);

/* The first lines that hold something (import_sample.c). */
enum { SAMPLE_LINES = 64 };
struct sample {
    struct sample_line {
        char *begin, *end;
        uint64_t number;
    } lines[SAMPLE_LINES], comment; /* the last one above the lines; begin NULL: none */
    uint32_t count;
};
int sample_read(struct sample *sample, const char *path, const char *encoding, struct error *error);
void sample_clear(struct sample *sample);
int sample_find_style(const struct sample *sample, const struct import_options *options,
                      const char *path, struct field_style *style, struct error *error);
/* Whether the line at `head` names the columns of those behind it. */
int sample_find_header(const struct sample *sample, uint32_t head, const struct field_style *style,
                       const struct import_options *options, const char *path, bool *has_header,
                       struct error *error);
/* Whether the comment above a table names its columns, as numpy.savetxt writes a header. */
bool sample_has_named_comment(const struct sample *sample, const struct field_style *style,
                              uint64_t columns, struct sample_line *names);
/* Whether the line below a header holds the units of columns: texts above numbers, and no number.
 */
bool sample_is_units(const struct sample *sample, uint32_t at, const struct field_style *style);

#endif
