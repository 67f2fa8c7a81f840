/* import_texts.h - columns of texts, such as "red" and "green", as features.
 *
 * Each text of the training samples becomes a feature, which is 1 in the rows that have the text
 * and 0 in all others. Its name is COLUMN=TEXT, so a model that has the names of its features knows
 * what to make of new rows. A text that the training samples do not have leaves all of them 0. */
#ifndef STORE_IMPORT_TEXTS_H
#define STORE_IMPORT_TEXTS_H

#include "import_classes.h"
#include "import_table.h"

/* The columns of a table that are features, in their order. */
struct texts {
    uint64_t columns, features; /* features: known once the texts are settled */
    struct classes **of;        /* the texts of a column; NULL: it holds numbers */
};

/* Matches a table's columns with a trained model's features, options->wanted (import_wanted.c). */
int texts_take_wanted(struct texts *texts, struct table *table,
                      const struct import_options *options, struct error *error);

/* Prepares the text columns. Call after table_place_columns. */
int texts_open(struct texts *texts, const struct table *table, struct error *error);
void texts_close(struct texts *texts);

/* Notes a text of the training samples. What is wrong with it goes to *expected, else NULL. */
int texts_note(struct classes *column, const struct field_style *style, const struct field *field,
               const char **expected);
/* After the last one, of `rows` rows: numbers them, and says which there are. */
int texts_settle(struct texts *texts, const struct table *table, uint64_t rows,
                 const struct import_options *options, struct error *error);

/* The values of a row, in which a text has its number or is below 0 where it is not known, as
 * features. A missing text is `missing` in all features of its column. */
void texts_spread(const struct texts *texts, const double *values, float missing, float *features);
/* Numbers for columns as numbers for features: those of a text get `of_text`. NULL stays NULL; the
 * old ones are freed. */
int texts_spread_numbers(const struct texts *texts, double **numbers, double of_text,
                         struct error *error);
/* The names of the features, of FIELD_NAME_BYTES each; NULL where nothing has a name. */
int texts_name(const struct texts *texts, const struct table *table, char **names,
               struct error *error);

#endif
