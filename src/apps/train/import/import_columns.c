/* import_columns.c - decides which column of a table is the class, which are features, and which
 * are left out. */
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "apps/train/import/import_internal.h"
#include "apps/train/import/import_table.h"

/* Returns the first place in table->sorted whose name is not below this one. */
static uint64_t find_sorted(const struct table *table, const char *name)
{
    uint64_t low = 0, high = table->columns;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (strcasecmp(*table->sorted[middle], name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

int64_t table_find_name(const struct table *table, const char *name, uint64_t from,
                        const int32_t *taken)
{
    if (!table->names)
        return NO_COLUMN;
    uint64_t count = table->columns, least = UINT64_MAX;
    int64_t found = NO_COLUMN;
    from %= count;
    if (strcmp(table->names[from], name) == 0 && (!taken || taken[from] == PLACE_LEFT_OUT))
        return (int64_t)
            from; /* Many columns of one name are then matched in order, without a search. */
    for (uint64_t at = find_sorted(table, name);
         at < count && strcasecmp(*table->sorted[at], name) == 0; at++) {
        uint64_t column = (uint64_t)(table->sorted[at] - table->names);
        uint64_t distance =
            (column + count - from) % count + (strcmp(table->names[column], name) ? count : 0);
        if (distance < least && (!taken || taken[column] == PLACE_LEFT_OUT)) {
            least = distance;
            found = (int64_t)column;
        }
    }
    return found;
}

/* The user gives a column by name or by number. Numbers count from 0, or from the end if
 * negative. */
static int64_t find_column(const struct table *table, const char *name)
{
    char *end = NULL;
    long number = strtol(name, &end, 10);
    int64_t filled = (int64_t)(table->columns - table->empty_columns);
    if (end != name && *end == '\0' && number < filled && number >= -filled)
        return number < 0 ? filled + number : number;
    return table_find_name(table, name, 0, NULL);
}

static int refuse_column(const struct table *table, const char *name, struct error *error)
{
    char list[256];
    size_t used = 0;
    list[0] = '\0';
    for (uint64_t i = 0; table->names && i < table->columns && used < sizeof list; i++)
        used += (size_t)snprintf(list + used, sizeof list - used, "%s%s", i ? ", " : ": ",
                                 table->names[i]);
    return error_set(error, ONWARD_ERR_INPUT,
                     "%s:%" PRIu64 ": has %" PRIu64 " columns%s%s, expected one with the %s %s%s",
                     table->path, table->names_line, table->columns, list,
                     used >= sizeof list ? "..." : "", table->names ? "name or number" : "number",
                     name, isdigit((unsigned char)*name) ? "; options count columns from 0" : "");
}

static bool is_class_name(const struct table *table, uint64_t column)
{
    static const char *const names[] = {"label", "labels", "class", "target"};
    const char *name = table->names[column];
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strcasecmp(name, names[i]) == 0)
            return true;
    return strcasecmp(name, "y") == 0 && table_find_name(table, "x", 0, NULL) == NO_COLUMN &&
           table_find_name(table, "X", 0, NULL) == NO_COLUMN;
}

/* The class is the last column, unless only another column has a name that suggests a class. */
static int guess_label(struct table *table, struct error *error)
{
    uint64_t last = table->columns - table->empty_columns - 1;
    int64_t found = NO_COLUMN;
    table->label = last;
    if (!table->names || is_class_name(table, last))
        return ONWARD_OK;
    table->is_label_guessed = true;
    for (uint64_t i = 0; i < last; i++) {
        if (!is_class_name(table, i))
            continue;
        if (found != NO_COLUMN)
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s: column %s or column %s is the class: add --label-column NAME",
                             table->path, table->names[found], table->names[i]);
        found = (int64_t)i;
        table->label = i;
        table->is_label_guessed = false;
    }
    return ONWARD_OK;
}

static int find_label(struct table *table, const struct import_options *options,
                      struct error *error)
{
    char number[16];
    const char *name = options->label_name;
    snprintf(number, sizeof number, "%d", options->label_column);
    if (!name && options->label_column == IMPORT_LABEL_AUTO)
        return guess_label(table, error);
    int64_t found = find_column(table, name ? name : number);
    if (found == NO_COLUMN)
        return refuse_column(table, name ? name : number, error);
    table->label = (uint64_t)found;
    return ONWARD_OK;
}

/* Leading unnamed columns hold row names or row numbers. After reading such a column, pandas calls
 * it "Unnamed: 0". */
static void leave_out_row_names(struct table *table, const struct import_options *options)
{
    for (uint64_t i = 0; table->names && i < table->columns && i != table->label; i++) {
        if (table->names[i][0] && strncmp(table->names[i], "Unnamed: ", 9) != 0)
            return;
        table->places[i] = PLACE_LEFT_OUT;
        import_tell(options, false,
                    "%s: column %" PRIu64 " is left out: it has no name, as names or numbers of "
                    "rows",
                    table->path, i + 1);
    }
}

int table_leave_out(struct table *table, const struct import_options *options, struct error *error)
{
    for (uint32_t i = 0; i < options->left_out_count; i++) {
        int64_t column = find_column(table, options->left_out[i]);
        if (column == NO_COLUMN)
            return refuse_column(table, options->left_out[i], error);
        if (!options->wanted && (uint64_t)column == table->label)
            return error_set(error, ONWARD_ERR_INPUT, "%s: column %s is the class: keep it",
                             table->path, options->left_out[i]);
        table->places[column] = PLACE_LEFT_OUT;
    }
    return ONWARD_OK;
}

int table_make_places(struct table *table, int32_t place, struct error *error)
{
    table->places = malloc(table->columns * sizeof *table->places);
    if (!table->places)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", table->path);
    for (uint64_t i = 0; i < table->columns; i++)
        table->places[i] = place;
    return ONWARD_OK;
}

/* Marks the columns of --text-column as text, whatever they contain. */
static int take_wanted_texts(struct table *table, const struct import_options *options,
                             struct error *error)
{
    for (uint32_t i = 0; i < options->text_count; i++) {
        int64_t column = find_column(table, options->texts[i]);
        if (column == NO_COLUMN)
            return refuse_column(table, options->texts[i], error);
        table->are_texts[column] = true;
    }
    return ONWARD_OK;
}

/* Refuses to guess if the classes could be in either the last column or a text column. */
static int check_guess(const struct table *table, const struct import_options *options,
                       struct error *error)
{
    for (uint64_t i = 0; i < table->columns; i++)
        if (table->is_label_guessed && !table->are_texts[table->label] && table->are_texts[i] &&
            table->places[i] >= 0 && options->text_count == 0)
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s: column %s holds texts, and column %s is the last one: add "
                             "--label-column with the one that is to be predicted",
                             table->path, table->names[i], table->names[table->label]);
    return ONWARD_OK;
}

static void number_features(struct table *table)
{
    uint64_t filled = table->columns - table->empty_columns;
    for (uint64_t i = 0; i < table->columns; i++)
        if (i == table->label)
            table->places[i] = PLACE_LABEL;
        else if (i >= filled || table->places[i] == PLACE_LEFT_OUT)
            table->places[i] = PLACE_LEFT_OUT;
        else
            table->places[i] = (int32_t)table->features++;
}

int table_place_columns(struct table *table, const struct import_options *options,
                        struct error *error)
{
    uint64_t first_row = table->head_line + 1;
    if (table->columns < 2 || table->columns - 1 > IMPORT_MAX_FEATURES)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s:%" PRIu64 ": has %" PRIu64 " columns, expected features and a label, "
                         "between commas, semicolons, tabs or blanks",
                         table->path, first_row, table->columns);
    int code = table_make_places(table, 0, error);
    if (code == ONWARD_OK)
        code = find_label(table, options, error);
    if (code != ONWARD_OK)
        return code;
    leave_out_row_names(table, options);
    code = table_leave_out(table, options, error);
    if (code == ONWARD_OK)
        code = take_wanted_texts(table, options, error);
    if (code != ONWARD_OK)
        return code;
    number_features(table);
    return table->features > 0
               ? check_guess(table, options, error)
               : error_set(error, ONWARD_ERR_INPUT,
                           "%s: has no column of features beside the class", table->path);
}

/* Columns are matched by position unless both files have column names. */
static int match_by_order(struct table *table, const struct table *first, struct error *error)
{
    if (table->columns != first->columns)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s:%" PRIu64 ": has %" PRIu64 " columns, expected %" PRIu64 " as %s",
                         table->path, table->head_line + 1, table->columns, first->columns,
                         first->path);
    memcpy(table->places, first->places, table->columns * sizeof *table->places);
    table->label = first->label;
    return ONWARD_OK;
}

static int match_by_name(struct table *table, const struct table *first, struct error *error)
{
    char text[COLUMN_TEXT_BYTES];
    uint64_t next = 0;
    for (uint64_t i = 0; i < first->columns; i++) {
        if (first->places[i] == PLACE_LEFT_OUT)
            continue;
        int64_t found = table_find_name(table, first->names[i], next, table->places);
        if (found == NO_COLUMN)
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s: has %" PRIu64 " columns, %s has %" PRIu64 ": expected also its "
                             "%s%s",
                             table->path, table->columns, first->path, first->columns,
                             table_column(first, i, text, sizeof text),
                             i == first->label ? ", as a test needs its classes" : "");
        table->places[found] = first->places[i];
        next = (uint64_t)found + 1;
        if (i == first->label)
            table->label = (uint64_t)found;
    }
    return ONWARD_OK;
}

int table_match_columns(struct table *table, const struct table *first,
                        const struct import_options *options, struct error *error)
{
    int code = table_make_places(table, PLACE_LEFT_OUT, error);
    bool by_name = table->names && first->names;
    if (code == ONWARD_OK)
        code = by_name ? match_by_name(table, first, error) : match_by_order(table, first, error);
    if (code != ONWARD_OK)
        return code;
    table->features = first->features;
    for (uint64_t i = 0; by_name && i < table->columns; i++)
        if (table->places[i] == PLACE_LEFT_OUT && table->names[i][0] &&
            table_find_name(first, table->names[i], i, NULL) == NO_COLUMN)
            import_tell(options, true, "%s: column %s is left out: %s has none of that name",
                        table->path, table->names[i], first->path);
    return ONWARD_OK;
}
