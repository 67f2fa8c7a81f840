/* import_rows.c - see import_rows.h. */
#include "apps/train/import/import_rows.h"

#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* With --missing, a value this large counts as missing. Climate data use 1e20 or 9.97e36 for
 * that. */
static const double stand_in = 1e20;

/* The result of reading one line. */
enum outcome { ROW_TAKEN, ROW_PASSED_OVER, ROW_REFUSED };

int rows_open(struct rows *rows, const struct table *table, const struct texts *texts,
              const struct import_options *options, struct error *error)
{
    *rows = (struct rows){.table = table, .texts = texts, .options = options};
    int code = text_open(&rows->text, table->path, options->encoding, error);
    if (code != ONWARD_OK)
        return code;
    rows->values = malloc(table->features * sizeof *rows->values);
    if (rows->values)
        return ONWARD_OK;
    text_close(&rows->text);
    return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", table->path);
}

void rows_close(struct rows *rows)
{
    text_close(&rows->text);
    free(rows->values);
}

/* Returns whether an empty row is an error. In prediction, skipping a row would misalign all later
 * rows with the model's answers. */
static bool refuses_empty_rows(const struct rows *rows)
{
    return rows->options->missing == IMPORT_MISSING_REFUSE ||
           rows->options->missing == IMPORT_MISSING_KEEP;
}

/* Returns advice for the error message about a field that is not a number. */
static const char *advise(const struct rows *rows, uint64_t column, const struct field *field,
                          char *advice, size_t advice_bytes)
{
    const struct table *table = rows->table;
    char name[FIELD_NAME_BYTES + 2];
    advice[0] = '\0';
    if (field_is_missing(field) && rows->options->wanted)
        return "";
    if (field_is_missing(field)) {
        bool may_be_name = field->begin != field->end &&
                           (table->places[column] < 0 || rows->texts->of[table->places[column]]);
        snprintf(advice, advice_bytes, "; --missing drop leaves such rows out, %s%s%s",
                 may_be_name ? "--not-missing '" : "--missing mean fills in the mean",
                 may_be_name ? field_text(field, name, sizeof name) : "",
                 may_be_name ? "' takes it for a name" : "");
        return advice;
    }
    if (table->places[column] < 0 || rows->options->wanted ||
        rows->texts->of[table->places[column]])
        return advice;
    if (table->names && table->names[column][0])
        snprintf(name, sizeof name, "'%s'", table->names[column]);
    else
        snprintf(name, sizeof name, "%" PRIu64, column);
    snprintf(advice, advice_bytes,
             "; %s--text-column %s makes each text a feature, --leave-out %s leaves the column out",
             rows->has_taken ? "remove the line if it is no sample, " : "", name, name);
    return advice;
}

int rows_refuse(const struct rows *rows, uint64_t column, const struct field *field,
                const char *expected, struct error *error)
{
    char name[COLUMN_TEXT_BYTES], advice[3 * FIELD_NAME_BYTES], shown[FIELD_SHOWN_BYTES + 4];
    return error_set(error, ONWARD_ERR_INPUT, "%s:%" PRIu64 ": %s: expected %s, found \"%s\"%s",
                     rows->table->path, rows->text.line,
                     table_column(rows->table, column, name, sizeof name), expected,
                     field_shown(field, shown), advise(rows, column, field, advice, sizeof advice));
}

static bool is_empty(const struct table *table, const char *line, const char *line_end)
{
    for (const char *at = line; at;) {
        struct field field = field_next(&table->style, &at, line_end);
        if (field.begin != field.end)
            return false;
    }
    return true;
}

/* Files that were joined have their headers between the rows. */
static bool is_header_again(const struct table *table, const char *line, const char *line_end)
{
    char text[FIELD_NAME_BYTES];
    uint64_t column = table->has_row_names;
    for (const char *at = line; table->names && at; column++) {
        struct field field = field_next(&table->style, &at, line_end);
        if (column >= table->columns ||
            strcmp(field_text(&field, text, sizeof text), table->names[column]) != 0)
            return false;
    }
    return table->names != NULL;
}

/* Returns whether the field of a class or text column is missing. "none" is a name there. */
static bool lacks_name(struct rows *rows, uint64_t column, const struct field *field)
{
    if (!field_is_missing(field) || field_is(field, "none"))
        return false;
    for (uint32_t i = 0; i < rows->options->name_count; i++)
        if (field_is(field, rows->options->names[i]))
            return false;
    if (!rows->missing_word[0]) {
        rows->missing_column = column;
        field_shown(field, rows->missing_word);
    }
    return true;
}

/* Handles a field that is not a plain number. */
static enum outcome take_field(struct rows *rows, uint64_t column, const struct field *field,
                               double *value, struct error *error)
{
    const struct table *table = rows->table;
    bool may_miss = rows->options->missing != IMPORT_MISSING_REFUSE;
    if (table->places[column] == PLACE_LEFT_OUT)
        return ROW_TAKEN;
    if (table->places[column] == PLACE_LABEL) {
        rows->label = *field;
        if (!lacks_name(rows, column, field))
            return ROW_TAKEN;
        if (may_miss)
            return ROW_PASSED_OVER;
        rows_refuse(rows, column, field, "a class", error);
        return ROW_REFUSED;
    }
    if (field_value(&table->style, field, value))
        return ROW_TAKEN;
    *value = NAN;
    if (may_miss && field_is_missing(field))
        return rows->options->missing == IMPORT_MISSING_DROP ? ROW_PASSED_OVER : ROW_TAKEN;
    rows_refuse(rows, column, field,
                table->style.decimal == ',' ? "a number with a decimal comma" : "a number", error);
    return ROW_REFUSED;
}

/* Handles a field of a text column. *value becomes the text's number, or -1 for an unknown text. */
static enum outcome take_text(struct rows *rows, uint64_t column, const struct field *field,
                              double *value, struct error *error)
{
    const struct field_style *style = &rows->table->style;
    struct classes *texts = rows->texts->of[rows->table->places[column]];
    const char *expected = NULL;
    if (rows->options->wanted && classes_find(texts, style, field, value))
        return ROW_TAKEN; /* The model may know a text such as NA. */
    *value = NAN;
    if (lacks_name(rows, column, field)) {
        if (rows->options->missing != IMPORT_MISSING_REFUSE)
            return rows->options->missing == IMPORT_MISSING_DROP ? ROW_PASSED_OVER : ROW_TAKEN;
        expected = "a text";
    } else if (rows->notes_texts) {
        *value = 0;
        if (texts_note(texts, style, field, &expected) != ONWARD_OK)
            expected = "fewer texts, as there is no memory for more";
    } else if (!classes_find(texts, style, field, value)) {
        *value = -1;
        if (rows->unknown_count++ == 0) {
            rows->unknown_column = column;
            field_shown(field, rows->unknown);
        }
    }
    if (!expected)
        return ROW_TAKEN;
    rows_refuse(rows, column, field, expected, error);
    return ROW_REFUSED;
}

/* Checks that a number can be a feature. A number that stands for missing data becomes NaN. */
static enum outcome check_value(struct rows *rows, uint64_t column, const char *begin,
                                const char *line_end, double *value, struct error *error)
{
    if (fabs(*value) >= stand_in && rows->options->missing != IMPORT_MISSING_REFUSE) {
        *value = NAN;
        return rows->options->missing == IMPORT_MISSING_DROP ? ROW_PASSED_OVER : ROW_TAKEN;
    }
    if (!(fabs(*value) > FLT_MAX))
        return ROW_TAKEN;
    struct field field = field_next(&rows->table->style, &begin, line_end);
    rows_refuse(rows, column, &field, "a number that fits float32", error);
    return ROW_REFUSED;
}

static enum outcome take_column(struct rows *rows, uint64_t column, const char **at,
                                const char *line_end, struct error *error)
{
    const struct table *table = rows->table;
    const char *begin = *at;
    int32_t place = table->places[column];
    double value = 0;
    enum outcome outcome = ROW_TAKEN;
    bool is_text = place >= 0 && rows->texts->of[place];
    if (place < 0 || is_text || !field_quick_number(&table->style, at, line_end, &value)) {
        struct field field = field_next(&table->style, at, line_end);
        outcome = (is_text ? take_text : take_field)(rows, column, &field, &value, error);
    }
    if (place < 0 || outcome != ROW_TAKEN)
        return outcome;
    if (fabs(value) >= stand_in)
        outcome = check_value(rows, column, begin, line_end, &value, error);
    rows->values[place] = value;
    return outcome;
}

static enum outcome refuse_width(const struct rows *rows, const char *line, const char *line_end,
                                 struct error *error)
{
    const struct table *table = rows->table;
    error_set(error, ONWARD_ERR_INPUT,
              "%s:%" PRIu64 ": has %" PRIu64 " columns, expected %" PRIu64 " as in the rows before",
              table->path, rows->text.line, field_count(&table->style, line, line_end),
              table->columns);
    return ROW_REFUSED;
}

static enum outcome take_line(struct rows *rows, const char *line, const char *line_end,
                              struct error *error)
{
    const char *at = line;
    enum outcome whole = ROW_TAKEN;
    for (uint64_t column = 0; column < rows->table->columns; column++) {
        if (!at)
            return refuse_width(rows, line, line_end, error);
        enum outcome outcome = take_column(rows, column, &at, line_end, error);
        if (outcome == ROW_REFUSED)
            return outcome;
        if (outcome == ROW_PASSED_OVER)
            whole = outcome;
    }
    return at ? refuse_width(rows, line, line_end, error) : whole;
}

/* Spreadsheets leave lines of only separators, which are harmless at the end of a file. Between
 * rows, such lines count as empty rows. */
static enum outcome take_row(struct rows *rows, const char *line, const char *line_end,
                             struct error *error)
{
    const struct table *table = rows->table;
    if (rows->empty_line && refuses_empty_rows(rows)) {
        error_set(error, ONWARD_ERR_INPUT, "%s:%" PRIu64 ": has no value, expected a sample%s",
                  table->path, rows->empty_line,
                  rows->options->wanted ? "" : "; --missing drop leaves such rows out");
        return ROW_REFUSED;
    }
    rows->empty_line = 0;
    enum outcome outcome = take_line(rows, line, line_end, error);
    if (outcome == ROW_REFUSED && is_header_again(table, line, line_end)) {
        rows->header_count++;
        return ROW_PASSED_OVER;
    }
    rows->missing_count += outcome == ROW_PASSED_OVER;
    rows->has_taken = rows->has_taken || outcome == ROW_TAKEN;
    return outcome;
}

int rows_next(struct rows *rows, bool *found, struct error *error)
{
    const struct table *table = rows->table;
    for (;;) {
        char *line = NULL;
        size_t length = 0;
        int code = text_next_line(&rows->text, &line, &length, error);
        *found = line != NULL;
        if (code != ONWARD_OK || !line)
            return code;
        const char *line_end = line + length;
        if (rows->text.line <= table->head_line || field_begins_comment(line) ||
            field_is_empty_line(line))
            continue;
        if ((*line == table->style.separator || *line == '"') && is_empty(table, line, line_end)) {
            rows->empty_line = rows->text.line;
            continue;
        }
        enum outcome outcome = take_row(rows, line, line_end, error);
        if (outcome != ROW_PASSED_OVER)
            return outcome == ROW_TAKEN ? ONWARD_OK : ONWARD_ERR_INPUT;
    }
}
