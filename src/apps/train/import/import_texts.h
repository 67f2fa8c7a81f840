/* import_texts.h - one-hot encodes text columns, such as "red" and "green", as features.
 *
 * Each text of the training samples becomes a feature, which is 1 in the rows that have the text
 * and 0 in all others. The feature is named COLUMN=TEXT, so a model's feature names suffice to
 * encode new rows. A text that the training samples do not have leaves all its column's features
 * 0. */
#ifndef STORE_IMPORT_TEXTS_H
#define STORE_IMPORT_TEXTS_H

#include "apps/train/import/import_classes.h"
#include "apps/train/import/import_table.h"

/* The columns of a table that are features, in their order. */
struct texts {
    uint64_t columns, features; /* `features` is known only after texts_settle */
    struct classes **of;        /* each column's texts; NULL for a numeric column */
};

/* Matches a table's columns with a trained model's features, options->wanted (import_wanted.c). */
int texts_take_wanted(struct texts *texts, struct table *table,
                      const struct import_options *options, struct error *error);

/* Prepares the text columns. Call after table_place_columns. */
int texts_open(struct texts *texts, const struct table *table, struct error *error);
void texts_close(struct texts *texts);

/* Records a text of the training samples. *expected is NULL for a valid text, and otherwise says
 * what was expected. */
int texts_note(struct classes *column, const struct field_style *style, const struct field *field,
               const char **expected);
/* Numbers the texts and tells the user about them. Call this after all `rows` rows are noted. */
int texts_settle(struct texts *texts, const struct table *table, uint64_t rows,
                 const struct import_options *options, struct error *error);

/* Expands a row's column values into features. A text column's value is the text's number, or
 * negative for an unknown text. A missing text sets all features of its column to `missing`. */
void texts_spread(const struct texts *texts, const double *values, float missing, float *features);
/* Replaces a per-column array with a per-feature array, and frees the old one. Features of text
 * columns get `of_text`. A NULL array stays NULL. */
int texts_spread_numbers(const struct texts *texts, double **numbers, double of_text,
                         struct error *error);
/* Builds the feature names, FIELD_NAME_BYTES each. *names is NULL if no feature has a name. */
int texts_name(const struct texts *texts, const struct table *table, char **names,
               struct error *error);

#endif
