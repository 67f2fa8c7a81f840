/* import_texts.c - see import_texts.h. */
#include "apps/train/import/import_texts.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    MOST_TEXTS = 1000,    /* the most distinct texts in one column */
    MOST_OF_ALL = 65536,  /* the most in all columns together; each is a number in every row */
    MOST_COLUMNS = 10000, /* the most text columns; each takes tables of its own */
    FEW_TEXTS = 30,       /* this many texts are accepted however few rows there are */
};

static int lacks_memory(struct error *error)
{
    return error_set(error, ONWARD_ERR_MEMORY, "out of memory for the texts of a table");
}

int texts_open(struct texts *texts, const struct table *table, struct error *error)
{
    *texts = (struct texts){.columns = table->features, .features = table->features};
    uint64_t count = 0;
    for (uint64_t i = 0; i < table->columns; i++)
        count += table->places[i] >= 0 && table->are_texts[i];
    if (count > MOST_COLUMNS)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: has %" PRIu64 " columns of texts, expected at most %d", table->path,
                         count, MOST_COLUMNS);
    texts->of = calloc(table->features, sizeof(struct classes *));
    if (!texts->of)
        return lacks_memory(error);
    for (uint64_t i = 0; i < table->columns; i++) {
        if (table->places[i] < 0 || !table->are_texts[i])
            continue;
        struct classes *column = texts->of[table->places[i]] = malloc(sizeof *column);
        int code = column ? classes_open(column, IMPORT_TARGET_CLASS, error) : lacks_memory(error);
        if (code != ONWARD_OK)
            return code;
    }
    return ONWARD_OK;
}

void texts_close(struct texts *texts)
{
    for (uint64_t i = 0; texts->of && i < texts->columns; i++) {
        if (texts->of[i])
            classes_close(texts->of[i]);
        free(texts->of[i]);
    }
    free(texts->of);
    texts->of = NULL;
}

int texts_note(struct classes *column, const struct field_style *style, const struct field *field,
               const char **expected)
{
    int code = classes_note(column, style, field, expected);
    if (!*expected && column->used + column->other_count > MOST_TEXTS)
        *expected = "at most 1000 different texts in the column";
    return code;
}

static int settle_column(struct classes *column, const struct table *table, uint64_t at,
                         uint64_t rows, const struct import_options *options, struct error *error)
{
    char name[COLUMN_TEXT_BYTES], list[256];
    size_t used = 0;
    int code = classes_settle(column, error);
    table_column(table, at, name, sizeof name);
    if (code == ONWARD_OK && column->count > FEW_TEXTS && column->count > rows / 4)
        code = error_set(error, ONWARD_ERR_INPUT,
                         "%s: %s: has %" PRIu32 " different texts in %" PRIu64
                         " rows, too many to learn from: --leave-out leaves the column out",
                         table->path, name, column->count, rows);
    if (code != ONWARD_OK)
        return code;
    for (uint32_t i = 0; column->names && i < column->count && used < sizeof list; i++)
        used += (size_t)snprintf(list + used, sizeof list - used, "%s%s", i ? ", " : ": ",
                                 column->names[i]);
    import_tell(options, false, "%s: each text is a feature, %" PRIu32 " in all%s%s", name,
                column->count, used ? list : "", used >= sizeof list ? "..." : "");
    uint32_t one, other;
    if (classes_find_alike(column, &one, &other))
        import_tell(options, true,
                    "%s: \"%s\" and \"%s\" are two texts: if they are one, write it in one way",
                    name, column->names[one], column->names[other]);
    return ONWARD_OK;
}

int texts_settle(struct texts *texts, const struct table *table, uint64_t rows,
                 const struct import_options *options, struct error *error)
{
    int code = ONWARD_OK;
    uint64_t all = 0;
    for (uint64_t i = 0; i < texts->columns; i++)
        all += texts->of[i] ? texts->of[i]->used + texts->of[i]->other_count : 0;
    if (all > MOST_OF_ALL)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: its columns have %" PRIu64
                         " different texts, each of which would be a "
                         "feature, expected at most %d: --leave-out leaves a column out",
                         table->path, all, MOST_OF_ALL);
    for (uint64_t i = 0; i < table->columns && code == ONWARD_OK; i++) {
        struct classes *column = table->places[i] < 0 ? NULL : texts->of[table->places[i]];
        if (!column)
            continue;
        code = settle_column(column, table, i, rows, options, error);
        texts->features += column->count - 1;
    }
    return code;
}

void texts_spread(const struct texts *texts, const double *values, float missing, float *features)
{
    for (uint64_t i = 0; i < texts->columns; i++) {
        const struct classes *column = texts->of[i];
        if (!column)
            *features++ = (float)values[i];
        for (uint32_t k = 0; column && k < column->count; k++)
            *features++ = isnan(values[i]) ? missing : values[i] == k;
    }
}

int texts_spread_numbers(const struct texts *texts, double **numbers, double of_text,
                         struct error *error)
{
    if (!*numbers)
        return ONWARD_OK;
    double *spread = malloc(texts->features * sizeof *spread), *next = spread;
    if (!spread)
        return lacks_memory(error);
    for (uint64_t i = 0; i < texts->columns; i++) {
        if (!texts->of[i])
            *next++ = (*numbers)[i];
        for (uint32_t k = 0; texts->of[i] && k < texts->of[i]->count; k++)
            *next++ = of_text;
    }
    free(*numbers);
    *numbers = spread;
    return ONWARD_OK;
}

/* An unnamed column uses its number as its name. */
static bool name_feature(const struct table *table, uint64_t at, const struct classes *column,
                         uint32_t text, char *name)
{
    char number[24];
    int length;
    snprintf(number, sizeof number, "%" PRIu64, at + 1);
    const char *of = table->names && table->names[at][0] ? table->names[at] : number;
    if (!column)
        length = snprintf(name, FIELD_NAME_BYTES, "%s", of);
    else if (column->names)
        length = snprintf(name, FIELD_NAME_BYTES, "%s=%s", of, column->names[text]);
    else
        length = snprintf(name, FIELD_NAME_BYTES, "%s=%" PRIu32, of, text);
    return length < FIELD_NAME_BYTES;
}

int texts_name(const struct texts *texts, const struct table *table, char **names,
               struct error *error)
{
    bool has_texts = false;
    for (uint64_t i = 0; i < texts->columns; i++)
        has_texts = has_texts || texts->of[i];
    if (!table->names && !has_texts)
        return ONWARD_OK;
    char *name = *names = calloc(texts->features, FIELD_NAME_BYTES);
    if (!name)
        return lacks_memory(error);
    for (uint64_t i = 0; i < table->columns; i++) {
        const struct classes *column = table->places[i] < 0 ? NULL : texts->of[table->places[i]];
        for (uint32_t k = 0; table->places[i] >= 0 && k < (column ? column->count : 1); k++) {
            if (!name_feature(table, i, column, k, name))
                return error_set(error, ONWARD_ERR_INPUT,
                                 "%s: \"%s...\": expected a column and a text of fewer than 128 "
                                 "bytes together",
                                 table->path, name);
            name += FIELD_NAME_BYTES;
        }
    }
    return ONWARD_OK;
}
