/* import_scale.h - what is noted of each feature of the training samples, and what follows from it:
 * how features are brought to one scale, what stands for a missing value, and what is amiss.
 *
 * A network learns little from features of which one is in thousands and another below 1. For such
 * a table the data file holds for each feature an offset (its mean) and a unit (its standard
 * deviation), and readers give (value - offset) / unit. */
#ifndef STORE_IMPORT_SCALE_H
#define STORE_IMPORT_SCALE_H

#include "import_table.h"

struct feature {
    uint64_t count, most_line; /* values; the line of the largest magnitude, in */
    const char *most_path;
    double first, sum, squares; /* the sums are of differences from the first value */
    double least, greatest;
    double smallest; /* magnitude above 0; 0: none yet */
    double rounded;  /* a whole number that float32 cannot hold; 0: none */
    bool has_decimals;
    bool left_sequence; /* some value was not its predecessor plus 1 */
};

void feature_note(struct feature *feature, double value, const char *path, uint64_t line);
double feature_mean(const struct feature *feature);

/* Refuses a feature with a value that dwarfs all others, as programs write for a missing one. */
int features_check(const struct feature *features, const struct table *table,
                   const struct import_options *options, struct error *error);

/* Offsets and units (both are the caller's to free) if the features need them, else NULL. */
int features_scale(const struct feature *features, const struct table *table,
                   const struct import_options *options, double **offsets, double **units,
                   struct error *error);

#endif
