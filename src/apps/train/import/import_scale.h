/* import_scale.h - collects statistics on each feature of the training samples. They serve to scale
 * features, fill in missing values, and detect suspect data.
 *
 * A network learns little if one feature is in the thousands and another below 1. For such a table
 * the data file holds for each feature an offset (its mean) and a unit (its standard deviation).
 * Readers return (value - offset) / unit. */
#ifndef STORE_IMPORT_SCALE_H
#define STORE_IMPORT_SCALE_H

#include "apps/train/import/import_table.h"

struct feature {
    /* `count` counts the values. most_line and most_path locate the largest magnitude. */
    uint64_t count, most_line;
    const char *most_path;
    double first, sum, squares; /* the sums are of differences from the first value */
    double least, greatest;
    double smallest; /* the smallest magnitude above 0, or 0 if there is none yet */
    double rounded;  /* a whole number that float32 cannot hold; 0: none */
    bool has_decimals;
    bool left_sequence; /* some value was not its predecessor plus 1 */
};

void feature_note(struct feature *feature, double value, const char *path, uint64_t line);
double feature_mean(const struct feature *feature);

/* Refuses a feature in which one value dwarfs all others, because programs write such values for
 * missing data. */
int features_check(const struct feature *features, const struct table *table,
                   const struct import_options *options, struct error *error);

/* Gives the means that --missing mean fills in, which the caller frees; NULL without that option.
 */
int features_fill(const struct feature *features, const struct table *table,
                  const struct import_options *options, double **fills, struct error *error);

/* Computes offsets and units, which the caller frees. Both are NULL if no scaling is needed. */
int features_scale(const struct feature *features, const struct table *table,
                   const struct import_options *options, double **offsets, double **units,
                   struct error *error);

#endif
