/* import_scale.c - see import_scale.h. */
#include "apps/train/import/import_scale.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

enum { FLOAT_WHOLE = 1 << 24, PIXEL_FEATURES = 16 };

/* So many consecutive numbers in a column are no coincidence. */
enum { SURE_ROW_NUMBERS = 20 };

/* A value this many times larger than another non-zero value of its feature cannot be a
 * measurement. */
static const double stand_in = 1e18;
/* Features need no scaling if no root mean square exceeds high_scale, and no feature's greatest
 * magnitude is below low_scale. */
static const double high_scale = 30, low_scale = 1e-3;

void feature_note(struct feature *feature, double value, const char *path, uint64_t line)
{
    double magnitude = fabs(value);
    if (feature->count++ == 0) {
        feature->first = feature->least = feature->greatest = value;
        feature->most_line = line;
        feature->most_path = path;
    }
    if (magnitude > fabs(feature->least) && magnitude > fabs(feature->greatest)) {
        feature->most_line = line;
        feature->most_path = path;
    }
    if (value < feature->least)
        feature->least = value;
    if (value > feature->greatest)
        feature->greatest = value;
    if (magnitude > 0 && (feature->smallest == 0 || magnitude < feature->smallest))
        feature->smallest = magnitude;
    double difference = value - feature->first;
    feature->left_sequence |= difference != (double)(feature->count - 1);
    feature->sum += difference;
    feature->squares += difference * difference;
    if (magnitude < FLOAT_WHOLE)
        feature->has_decimals = feature->has_decimals || value != (double)(int32_t)value;
    else if ((double)(float)value != value && floor(value) == value)
        feature->rounded = value;
}

double feature_mean(const struct feature *feature)
{
    return feature->count ? feature->first + feature->sum / (double)feature->count : 0;
}

static double deviation_of(const struct feature *feature)
{
    double mean = feature->sum / (double)feature->count;
    double variance = feature->squares / (double)feature->count - mean * mean;
    return variance > 0 ? sqrt(variance) : 0;
}

/* Describes a feature's column for messages. */
static const char *column_of(const struct table *table, uint64_t feature, char *text)
{
    uint64_t column = 0;
    while (table->places[column] != (int32_t)feature)
        column++;
    return table_column(table, column, text, COLUMN_TEXT_BYTES);
}

int features_check(const struct feature *features, const struct table *table,
                   const struct import_options *options, struct error *error)
{
    char column[COLUMN_TEXT_BYTES];
    for (uint64_t i = 0; i < table->features; i++) {
        const struct feature *feature = &features[i];
        double most = fmax(fabs(feature->least), fabs(feature->greatest));
        if (most >= stand_in && feature->smallest * stand_in <= most)
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s:%" PRIu64 ": %s: %g stands for a missing value: add --missing "
                             "drop or --missing mean",
                             feature->most_path, feature->most_line, column_of(table, i, column),
                             most);
        if (feature->rounded != 0)
            import_tell(options, true,
                        "%s: %s: %.0f becomes %.0f, as float32 holds 7 digits: leave the column "
                        "out with --leave-out if it is an ID, or subtract a start from it",
                        table->path, column_of(table, i, column), feature->rounded,
                        (double)(float)feature->rounded);
        else if (feature->count >= SURE_ROW_NUMBERS && !feature->left_sequence)
            import_tell(options, true,
                        "%s: %s counts the rows, so a model would learn their order: leave it out "
                        "with --leave-out if it is an ID",
                        table->path, column_of(table, i, column));
    }
    return ONWARD_OK;
}

/* Pixels are integers from 0 to 255. They share one scale, because many pixels are nearly constant
 * across samples. */
static bool are_pixels(const struct feature *features, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++)
        if (features[i].has_decimals || features[i].least < 0 || features[i].greatest > 255)
            return false;
    return count >= PIXEL_FEATURES;
}

static bool need_scaling(const struct feature *features, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        double mean = feature_mean(&features[i]), deviation = deviation_of(&features[i]);
        double most = fmax(fabs(features[i].least), fabs(features[i].greatest));
        if (sqrt(mean * mean + deviation * deviation) > high_scale ||
            (most > 0 && most < low_scale))
            return true;
    }
    return false;
}

/* Scaled values stay within this bound, even for a feature that rarely differs from its mean. */
static const double most_units = 100;

static void fill_scales(const struct feature *features, uint64_t count, double *offsets,
                        double *units)
{
    bool pixels = are_pixels(features, count);
    for (uint64_t i = 0; i < count; i++) {
        double mean = feature_mean(&features[i]);
        double reach = fmax(features[i].greatest - mean, mean - features[i].least);
        double unit = fmax(deviation_of(&features[i]), reach / most_units);
        offsets[i] = pixels ? 0 : mean;
        units[i] = pixels ? 255 : unit > 0 ? unit : 1;
    }
}

int features_fill(const struct feature *features, const struct table *table,
                  const struct import_options *options, double **fills, struct error *error)
{
    *fills = NULL;
    if (options->missing != IMPORT_MISSING_MEAN)
        return ONWARD_OK;
    *fills = calloc(table->features, sizeof **fills);
    if (!*fills)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory for the means of features",
                         table->path);
    for (uint64_t i = 0; i < table->features; i++)
        (*fills)[i] = feature_mean(&features[i]);
    return ONWARD_OK;
}

int features_scale(const struct feature *features, const struct table *table,
                   const struct import_options *options, double **offsets, double **units,
                   struct error *error)
{
    *offsets = *units = NULL;
    if (options->scaling == IMPORT_SCALING_NO ||
        (options->scaling == IMPORT_SCALING_AUTO && !need_scaling(features, table->features)))
        return ONWARD_OK;
    *offsets = calloc(table->features, sizeof **offsets);
    *units = calloc(table->features, sizeof **units);
    if (!*offsets || !*units)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory for the scales of features",
                         table->path);
    fill_scales(features, table->features, *offsets, *units);
    import_tell(options, false,
                "features are of different scale: the trainer mlp gets each as (value - offset) / "
                "unit, which the data file holds");
    return ONWARD_OK;
}
