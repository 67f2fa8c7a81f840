/* import_table.c - see import_table.h. */
#include "apps/train/import/import_table.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

const char *table_column(const struct table *table, uint64_t column, char *text, size_t text_bytes)
{
    if (table->names && table->names[column][0])
        snprintf(text, text_bytes, "column %" PRIu64 " (%s)", column + 1, table->names[column]);
    else
        snprintf(text, text_bytes, "column %" PRIu64, column + 1);
    return text;
}

static uint64_t count_filled(const struct sample_line *line, const struct field_style *style)
{
    uint64_t filled = 0;
    for (const char *at = line->begin; at;) {
        struct field field = field_next(style, &at, line->end);
        filled += field.end > field.begin;
    }
    return filled;
}

/* Returns the first line after any titles. A title is a line with one filled field, above lines
 * with more. Lines of only separators may follow a title. */
static uint32_t skip_titles(const struct table *table, const struct sample *sample,
                            const struct import_options *options)
{
    char shown[FIELD_SHOWN_BYTES + 4];
    uint64_t below = 0; /* the maximum over all lines, because the last ones may be empty */
    for (uint32_t i = 0; i < sample->count; i++) {
        uint64_t filled = count_filled(&sample->lines[i], &table->style);
        below = filled > below ? filled : below;
    }
    for (uint32_t head = 0; head + 1 < sample->count && below > 1; head++) {
        const struct sample_line *line = &sample->lines[head];
        const char *at = line->begin;
        uint64_t filled = count_filled(line, &table->style);
        if (filled > 1 || (filled == 0 && head == 0))
            return head;
        struct field field = field_next(&table->style, &at, line->end);
        if (filled == 1)
            import_tell(options, false, "%s:%" PRIu64 ": \"%s\" is skipped as a title", table->path,
                        line->number, field_shown(&field, shown));
    }
    return below > 1 ? sample->count - 1 : 0;
}

/* Takes the column names from a header. A column of row names, and columns beyond the header's end,
 * get an empty name. */
static int compare_names(const void *one, const void *other)
{
    return strcasecmp(**(char **const *)one, **(char **const *)other);
}

static bool sort_names(struct table *table)
{
    table->sorted = calloc(table->columns, sizeof *table->sorted);
    if (!table->sorted)
        return false;
    for (uint64_t column = 0; column < table->columns; column++)
        table->sorted[column] = &table->names[column];
    qsort(table->sorted, table->columns, sizeof *table->sorted, compare_names);
    return true;
}

static int take_names(struct table *table, const struct sample_line *line, struct error *error)
{
    char text[FIELD_NAME_BYTES];
    const char *at = line->begin;
    table->names = calloc(table->columns, sizeof *table->names);
    bool complete = table->names != NULL;
    for (uint64_t column = 0; column < table->columns && complete; column++) {
        struct field field = {line->end, line->end, false};
        if (at && (column > 0 || !table->has_row_names))
            field = field_next(&table->style, &at, line->end);
        if (!field_is_utf8(&field))
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s:%" PRIu64 ": the name of column %" PRIu64
                             " is not UTF-8: add its encoding, such as --encoding windows-1252",
                             table->path, line->number, column + 1);
        table->names[column] = strdup(field_text(&field, text, sizeof text));
        complete = table->names[column] != NULL;
    }
    return complete && sort_names(table)
               ? ONWARD_OK
               : error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", table->path);
}

/* Row names of R are 1, 2, 3 ..., or text. */
static bool has_row_names(const struct table *table, const struct sample *sample, uint32_t first)
{
    double value;
    for (uint32_t i = first; i < sample->count; i++) {
        const char *at = sample->lines[i].begin;
        struct field field = field_next(&table->style, &at, sample->lines[i].end);
        if (field_number(&table->style, &field, &value) && !field.is_quoted &&
            value != i - first + 1)
            return false;
    }
    return true;
}

/* Counts a header's fields up to the last non-empty one. */
static uint64_t count_named(const struct table *table, const struct sample_line *line)
{
    uint64_t named = 0, fields = 1;
    for (const char *at = line->begin; at; fields++) {
        struct field field = field_next(&table->style, &at, line->end);
        if (field.end > field.begin)
            named = fields;
    }
    return named;
}

static int compare_widths(struct table *table, const struct sample *sample, uint32_t head,
                          struct error *error)
{
    const struct sample_line *line = &sample->lines[head];
    uint64_t named = count_named(table, line);
    if (head + 1 == sample->count || named == table->columns ||
        named == table->columns - table->empty_columns)
        return ONWARD_OK;
    table->has_row_names = named + 1 == table->columns && has_row_names(table, sample, head + 1);
    if (table->has_row_names)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_INPUT,
                     "%s:%" PRIu64 ": the header has %" PRIu64 " columns, and line %" PRIu64
                     " has %" PRIu64 ", expected as many%s",
                     table->path, line->number, named, line[1].number, table->columns,
                     table->style.separator == ',' && named < table->columns
                         ? "; numbers with a decimal comma need quotes or semicolons between them"
                         : "");
}

/* Counts the trailing columns that are empty in all lines from `first` on. Wholly empty lines are
 * ignored. */
static uint64_t count_empty_columns(const struct table *table, const struct sample *sample,
                                    uint32_t first)
{
    uint64_t least = table->columns;
    for (uint32_t i = first; i < sample->count; i++) {
        uint64_t empty = 0, fields = 0;
        for (const char *at = sample->lines[i].begin; at; fields++) {
            struct field field = field_next(&table->style, &at, sample->lines[i].end);
            empty = field.end > field.begin ? 0 : empty + 1;
        }
        if (empty < least && empty < fields)
            least = empty;
    }
    return least < table->columns ? least : 0;
}

/* A line that names groups of columns has fewer names than the header below it. */
static uint32_t skip_groups(const struct table *table, const struct sample *sample, uint32_t head,
                            const struct import_options *options)
{
    const struct sample_line *line = &sample->lines[head];
    if (options->header == IMPORT_HEADER_NO || !sample_is_units(sample, head + 1, &table->style) ||
        count_filled(line, &table->style) >= count_filled(line + 1, &table->style))
        return head;
    import_tell(options, false, "%s:%" PRIu64 ": is skipped, as it names groups of columns",
                table->path, line->number);
    return head + 1;
}

/* Returns whether a field is text that cannot be a date or a number with a suffix. */
static bool is_word(const struct field_style *style, const struct field *field)
{
    double value;
    return !field_is_missing(field) && !field_value(style, field, &value) &&
           !strchr("+-.,0123456789", *field->begin);
}

/* Marks the columns that hold words and no numbers as text columns. */
static int find_texts(struct table *table, const struct sample *sample, uint32_t first,
                      struct error *error)
{
    bool *have_others = calloc(table->columns, sizeof *have_others);
    table->are_texts = calloc(table->columns, sizeof *table->are_texts);
    bool complete = have_others && table->are_texts;
    for (uint32_t i = first; i < sample->count && complete; i++) {
        const char *at = sample->lines[i].begin;
        for (uint64_t column = 0; at && column < table->columns; column++) {
            double value;
            struct field field = field_next(&table->style, &at, sample->lines[i].end);
            if (is_word(&table->style, &field))
                table->are_texts[column] = true;
            else if (!field_is_missing(&field) && (field_number(&table->style, &field, &value) ||
                                                   !field_value(&table->style, &field, &value)))
                have_others[column] = true;
        }
    }
    for (uint64_t i = 0; i < table->columns && complete; i++)
        table->are_texts[i] = table->are_texts[i] && !have_others[i];
    free(have_others);
    return complete
               ? ONWARD_OK
               : error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", table->path);
}

/* Counts the header line and, if present, the line of units below it. */
static uint32_t count_head_lines(const struct table *table, const struct sample *sample,
                                 uint32_t head, const struct import_options *options)
{
    if (!table->has_header || !sample_is_units(sample, head + 1, &table->style))
        return table->has_header;
    import_tell(options, false, "%s:%" PRIu64 ": is skipped, as it holds the units of columns",
                table->path, sample->lines[head + 1].number);
    return 2;
}

static int understand(struct table *table, const struct sample *sample,
                      const struct import_options *options, struct error *error)
{
    int code = sample_find_style(sample, options, table->path, &table->style, error);
    if (code != ONWARD_OK)
        return code;
    uint32_t head = skip_groups(table, sample, skip_titles(table, sample, options), options);
    code = sample_find_header(sample, head, &table->style, options, table->path, &table->has_header,
                              error);
    if (code != ONWARD_OK)
        return code;
    const struct sample_line *line = &sample->lines[head];
    uint32_t first = count_head_lines(table, sample, head, options) + head;
    const struct sample_line *row = &sample->lines[first < sample->count ? first : head];
    table->columns = field_count(&table->style, row->begin, row->end);
    table->names_line = line->number;
    table->head_line = first > head ? sample->lines[first - 1].number : line->number - 1;
    table->empty_columns = count_empty_columns(table, sample, first);
    code = find_texts(table, sample, first, error);
    if (code != ONWARD_OK)
        return code;
    if (table->has_header && count_named(table, line) > table->columns - table->empty_columns)
        table->empty_columns = 0; /* a named column is kept even if it has no values */
    struct sample_line names;
    if (!table->has_header && options->header == IMPORT_HEADER_AUTO &&
        sample_has_named_comment(sample, &table->style, table->columns - table->empty_columns,
                                 &names)) {
        table->has_header = true;
        table->names_line = names.number;
        return take_names(table, &names, error);
    }
    if (!table->has_header)
        return ONWARD_OK;
    code = compare_widths(table, sample, head, error);
    return code == ONWARD_OK ? take_names(table, line, error) : code;
}

int table_open(struct table *table, const char *path, const struct import_options *options,
               struct error *error)
{
    struct sample sample;
    *table = (struct table){.path = path};
    int code = sample_read(&sample, path, options->encoding, error);
    if (code != ONWARD_OK)
        return code;
    code = sample.count > 0
               ? understand(table, &sample, options, error)
               : error_set(error, ONWARD_ERR_INPUT, "%s: has no rows, expected one or more", path);
    sample_clear(&sample);
    if (code != ONWARD_OK)
        table_close(table);
    return code;
}

void table_close(struct table *table)
{
    for (uint64_t i = 0; table->names && i < table->columns; i++)
        free(table->names[i]);
    free(table->names);
    free(table->sorted);
    table->sorted = NULL;
    free(table->places);
    free(table->are_texts);
    table->are_texts = NULL;
    table->names = NULL;
    table->places = NULL;
}
