/* import_wanted.c - selects the columns of a table that a trained model takes. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "apps/train/import/import_texts.h"

/* A feature of the model as COLUMN=TEXT. */
struct wanted_text {
    char column[IMPORT_NAME_BYTES];
    const char *text;
};

/* Splits the name at its next "=". Returns false if there is no further "=". */
static bool split_name(const char *name, struct wanted_text *wanted)
{
    const char *equals = strchr(wanted->text ? wanted->text : name, '=');
    if (!equals)
        return false;
    snprintf(wanted->column, sizeof wanted->column, "%.*s", (int)(equals - name), name);
    wanted->text = equals + 1;
    return true;
}

/* Adds a text to the newest column, which thereby becomes a text column. */
static int add_text(struct texts *texts, const struct table *table, const char *text,
                    struct error *error)
{
    const struct field field = {text, text + strlen(text), false};
    struct classes **column = &texts->of[texts->columns - 1];
    const char *expected = NULL;
    int code = ONWARD_OK;
    if (!*column) {
        *column = calloc(1, sizeof **column);
        code = *column ? classes_open(*column, IMPORT_TARGET_CLASS, error) : ONWARD_ERR_MEMORY;
    }
    if (code == ONWARD_OK)
        code = classes_note(*column, &table->style, &field, &expected);
    return code == ONWARD_OK
               ? ONWARD_OK
               : error_set(error, code, "%s: out of memory for the texts of the model",
                           table->path);
}

/* Matches columns with features by position, skipping the columns that are left out. */
static int take_by_order(struct texts *texts, struct table *table,
                         const struct import_options *options, struct error *error)
{
    struct wanted_text last = {.text = NULL};
    uint64_t filled = table->columns - table->empty_columns;
    int code = ONWARD_OK;
    for (uint64_t i = 0; i < options->wanted->count && code == ONWARD_OK; i++) {
        const char *name =
            options->wanted->names ? options->wanted->names + i * IMPORT_NAME_BYTES : "";
        struct wanted_text text = {.text = NULL};
        bool is_text = split_name(name, &text);
        texts->columns += !is_text || !last.text || strcmp(text.column, last.column) != 0;
        if (is_text)
            code = add_text(texts, table, text.text, error);
        last = text;
    }
    for (uint64_t i = 0; i < filled; i++)
        table->places[i] = 0;
    if (code == ONWARD_OK)
        code = table_leave_out(table, options, error);
    for (uint64_t i = 0; i < filled && code == ONWARD_OK; i++)
        if (table->places[i] != PLACE_LEFT_OUT)
            table->places[i] = (int32_t)table->features++;
    if (code != ONWARD_OK || table->features == texts->columns)
        return code;
    return error_set(error, ONWARD_ERR_INPUT,
                     "%s:%" PRIu64 ": has %" PRIu64 " columns, expected the %" PRIu64
                     " features of the model; --leave-out leaves a column out",
                     table->path, table->names_line, table->features, texts->columns);
}

/* Tells the user about named columns that the model does not know. */
static void tell_new_columns(const struct table *table, const struct import_options *options)
{
    const char *target = options->wanted->target;
    char list[256];
    size_t used = 0;
    for (uint64_t i = 0; i < table->columns && used < sizeof list; i++)
        if (table->places[i] == PLACE_LEFT_OUT && table->names[i][0] &&
            !(target && strcasecmp(table->names[i], target) == 0))
            used += (size_t)snprintf(list + used, sizeof list - used, "%s%s", used ? ", " : "",
                                     table->names[i]);
    if (used > 0)
        import_tell(options, false, "%s: left out, as the model has no such features: %s%s",
                    table->path, list, used >= sizeof list ? "..." : "");
}

/* Matches one feature name, which denotes either a new column or another text of the previous
 * column. */
static int take_name(struct texts *texts, struct table *table, const char *name, uint64_t *next,
                     struct error *error)
{
    struct wanted_text wanted = {.text = NULL};
    int64_t found = table_find_name(table, name, *next, table->places);
    while (found == NO_COLUMN && split_name(name, &wanted)) {
        found = table_find_name(table, wanted.column, 0, NULL);
        if (found != NO_COLUMN && texts->columns > 0 &&
            table->places[found] == (int32_t)texts->columns - 1)
            return add_text(texts, table, wanted.text, error);
        if (found != NO_COLUMN) /* look for an unused column of that name */
            found = table_find_name(table, wanted.column, *next, table->places);
    }
    if (found == NO_COLUMN)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s:%" PRIu64 ": has no column \"%s\", which is a feature of the model",
                         table->path, table->names_line, wanted.text ? wanted.column : name);
    table->places[found] = (int32_t)texts->columns++;
    *next = (uint64_t)found + 1;
    return wanted.text ? add_text(texts, table, wanted.text, error) : ONWARD_OK;
}

static int take_by_name(struct texts *texts, struct table *table,
                        const struct import_options *options, struct error *error)
{
    uint64_t next = 0;
    int code = ONWARD_OK;
    for (uint64_t i = 0; i < options->wanted->count && code == ONWARD_OK; i++)
        code =
            take_name(texts, table, options->wanted->names + i * IMPORT_NAME_BYTES, &next, error);
    table->features = texts->columns;
    if (code == ONWARD_OK)
        tell_new_columns(table, options);
    return code;
}

/* A model trained on a headerless table with a text column has features named 1, 2 and so on. Such
 * names count only if this table has a column "1". */
static bool has_names(const struct table *table, const struct import_wanted *wanted)
{
    bool are_numbers = wanted->names && wanted->names[0] == '1' &&
                       (wanted->names[1] == '\0' || wanted->names[1] == '=');
    return table->names && wanted->names &&
           (!are_numbers || table_find_name(table, "1", 0, NULL) != NO_COLUMN);
}

int texts_take_wanted(struct texts *texts, struct table *table,
                      const struct import_options *options, struct error *error)
{
    texts_close(texts); /* drops the previous file's texts; all files have the same features */
    *texts = (struct texts){.of = calloc(options->wanted->count, sizeof(struct classes *)),
                            .features = options->wanted->count};
    table->label = UINT64_MAX;
    int code = table_make_places(table, PLACE_LEFT_OUT, error);
    if (code != ONWARD_OK || !texts->of)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", table->path);
    code = (has_names(table, options->wanted) ? take_by_name : take_by_order)(texts, table, options,
                                                                              error);
    for (uint64_t i = 0; i < texts->columns && code == ONWARD_OK; i++)
        if (texts->of[i])
            code = classes_settle(texts->of[i], error);
    return code;
}
