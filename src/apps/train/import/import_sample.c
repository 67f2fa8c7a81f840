/* import_sample.c - detects a table's field style and header from its first lines. */
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "apps/train/import/import_table.h"

enum { SAMPLE_BYTES = 1 << 23, SURE_COLUMN_NUMBERS = 8 };

static void sample_clear_comment(struct sample *sample)
{
    free(sample->comment.begin);
    sample->comment = (struct sample_line){.begin = NULL};
}

static int keep_line(struct sample *sample, bool is_comment, const char *line, size_t length,
                     uint64_t number)
{
    struct sample_line *kept = is_comment ? &sample->comment : &sample->lines[sample->count];
    kept->begin = malloc(length + 1);
    if (!kept->begin)
        return ONWARD_ERR_MEMORY;
    memcpy(kept->begin, line, length + 1);
    kept->end = kept->begin + length;
    kept->number = number;
    sample->count += !is_comment;
    return ONWARD_OK;
}

int sample_read(struct sample *sample, const char *path, const char *encoding, struct error *error)
{
    struct text_file text;
    size_t length = 0, bytes = 0;
    *sample = (struct sample){.count = 0};
    int code = text_open(&text, path, encoding, error);
    if (code != ONWARD_OK)
        return code;
    while (code == ONWARD_OK && sample->count < SAMPLE_LINES && bytes < SAMPLE_BYTES) {
        char *line = NULL;
        code = text_next_line(&text, &line, &length, error);
        if (code != ONWARD_OK || !line)
            break;
        bytes += length;
        if (field_is_empty_line(line))
            continue;
        bool is_comment = field_begins_comment(line);
        if (is_comment && sample->count > 0)
            continue;
        if (is_comment)
            sample_clear_comment(sample);
        if (keep_line(sample, is_comment, line, length, text.line) != ONWARD_OK)
            code = error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", path);
    }
    text_close(&text);
    if (code != ONWARD_OK)
        sample_clear(sample);
    return code;
}

void sample_clear(struct sample *sample)
{
    for (uint32_t i = 0; i < sample->count; i++)
        free(sample->lines[i].begin);
    sample->count = 0;
    sample_clear_comment(sample);
}

/* Scores a separator by the share of fields that are values; 0 if it gives only one column. The
 * score gains 1 if the later lines have equally many fields, and 1 more if the first line does
 * too. */
static double rate_separator(const struct sample *sample, char separator)
{
    uint64_t head_fields = field_count(&(struct field_style){separator, '.'},
                                       sample->lines[0].begin, sample->lines[0].end);
    const struct field_style point = {separator, '.'}, comma = {separator, ','};
    uint64_t values = 0, fields = 0, columns = 0;
    uint32_t first = sample->count > 2 ? 1 : 0;
    bool is_even = true;
    for (uint32_t i = first; i < sample->count; i++) {
        const struct sample_line *line = &sample->lines[i];
        uint64_t before = fields;
        for (const char *at = line->begin; at; fields++) {
            struct field field = field_next(&point, &at, line->end);
            double value;
            values += field_value(&point, &field, &value) || field_is_missing(&field) ||
                      (separator != ',' && field_number(&comma, &field, &value));
        }
        if (i > sample->count / 2)
            is_even = is_even && columns == fields - before;
        columns = fields - before;
    }
    if (fields == sample->count - first)
        return 0;
    return (double)values / (double)fields + is_even + (is_even && columns == head_fields);
}

static char find_separator(const struct sample *sample)
{
    char best = ',';
    double best_rate = 0;
    for (const char *separator = ",;\t| "; *separator; separator++) {
        double rate = rate_separator(sample, *separator);
        if (rate > best_rate) {
            best = *separator;
            best_rate = rate;
        }
    }
    return best;
}

/* Counts fields that parse only with a decimal point, only with a decimal comma, or ambiguously.
 * For example, 1,234 parses both ways with different values. */
struct decimals {
    uint64_t points, commas, unclear_commas;
    char unclear[FIELD_SHOWN_BYTES + 4];
};

static void count_decimals(const struct sample_line *line, char separator,
                           struct decimals *decimals)
{
    const struct field_style point = {separator, '.'}, comma = {separator, ','};
    for (const char *at = line->begin; at;) {
        struct field field = field_next(&point, &at, line->end);
        double by_point = 0, by_comma = 0;
        bool has_point = field_number(&point, &field, &by_point);
        bool has_comma = field_number(&comma, &field, &by_comma);
        decimals->points += has_point && !has_comma;
        decimals->commas += has_comma && !has_point;
        if (has_point && has_comma && fabs(by_point) > fabs(by_comma)) {
            decimals->unclear_commas++;
            field_shown(&field, decimals->unclear);
        }
    }
}

int sample_find_style(const struct sample *sample, const struct import_options *options,
                      const char *path, struct field_style *style, struct error *error)
{
    struct decimals decimals = {0};
    *style = (struct field_style){find_separator(sample), options->decimal};
    if (options->decimal)
        return ONWARD_OK;
    for (uint32_t i = 0; i < sample->count; i++)
        count_decimals(&sample->lines[i], style->separator, &decimals);
    bool is_unclear = !decimals.points && !decimals.commas && decimals.unclear_commas;
    style->decimal = decimals.commas > decimals.points ? ',' : '.';
    if (is_unclear && style->separator == ';') /* locales with a decimal comma use semicolons */
        style->decimal = ',';
    if (is_unclear && style->separator != ';' && style->separator != ',')
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: \"%s\" has a decimal comma or a comma between thousands: add "
                         "--decimal comma or --decimal point",
                         path, decimals.unclear);
    return ONWARD_OK;
}

/* Evidence for or against a header: its fields compared with the lines below. */
struct head {
    uint64_t texts, numbers;
    uint64_t above_numbers; /* texts that stand above numbers */
    bool is_run;            /* the line's numbers are consecutive integers from `first` */
    bool above_decimals;    /* a whole number stands above numbers that all have decimals */
    bool misses_first;      /* the first field is empty */
    double first;
};

enum { COMPARED_LINES = 8 };

/* The fields of one column in the lines below. */
struct below {
    const char *at[COMPARED_LINES], *end[COMPARED_LINES];
    uint32_t count;
};

static void next_below(struct below *below, const struct field_style *style, bool *are_numbers,
                       bool *have_decimals)
{
    *are_numbers = *have_decimals = below->count > 0;
    for (uint32_t i = 0; i < below->count; i++) {
        double value;
        if (!below->at[i]) { /* a shorter line */
            *are_numbers = *have_decimals = false;
            continue;
        }
        struct field field = field_next(style, &below->at[i], below->end[i]);
        size_t length = (size_t)(field.end - field.begin);
        *are_numbers =
            *are_numbers && (field_value(style, &field, &value) || field_is_missing(&field));
        *have_decimals = *have_decimals && memchr(field.begin, style->decimal, length) != NULL;
    }
}

static void add_number(struct head *head, double value, bool above_decimals)
{
    if (head->numbers++ == 0)
        head->first = value;
    head->is_run = head->is_run && value == head->first + (double)(head->numbers - 1);
    head->above_decimals = head->above_decimals || (above_decimals && floor(value) == value);
}

static struct head compare_head(const struct sample *sample, uint32_t at,
                                const struct field_style *style)
{
    struct head head = {.is_run = true};
    struct below below = {.count = 0};
    const struct sample_line *line = &sample->lines[at];
    for (uint32_t i = at + 1; i < sample->count && below.count < COMPARED_LINES; i++) {
        below.at[below.count] = sample->lines[i].begin;
        below.end[below.count++] = sample->lines[i].end;
    }
    for (const char *c = line->begin; c;) {
        bool is_first = c == line->begin, are_numbers, have_decimals;
        double value;
        struct field field = field_next(style, &c, line->end);
        next_below(&below, style, &are_numbers, &have_decimals);
        if (field_number(style, &field, &value)) {
            add_number(&head, value, have_decimals);
        } else if (field_is_missing(&field)) {
            head.misses_first = head.misses_first || (is_first && field.begin == field.end);
        } else {
            head.texts++;
            head.above_numbers += are_numbers;
        }
    }
    return head;
}

/* A line 0, 1, 2 ... or 1, 2, 3 ... may be column numbers or a sample. A long run, an empty first
 * field, or decimals in the lines below indicate column numbers. */
static bool has_column_numbers(const struct head *head)
{
    return head->is_run && head->numbers > 1 && (head->first == 0 || head->first == 1) &&
           (head->numbers >= SURE_COLUMN_NUMBERS || head->misses_first || head->above_decimals);
}

bool sample_has_named_comment(const struct sample *sample, const struct field_style *style,
                              uint64_t columns, struct sample_line *names)
{
    *names = sample->comment;
    if (!names->begin || *names->begin != '#' || columns < 2)
        return false;
    names->begin += strspn(names->begin, "# \t");
    for (const char *at = names->begin; at;) {
        double value;
        struct field field = field_next(style, &at, names->end);
        if (field.begin == field.end || field_number(style, &field, &value))
            return false;
    }
    return field_count(style, names->begin, names->end) == columns;
}

/* Returns how many fields are equal in two lines; *count is how many were compared. Missing values
 * are ignored, because they may appear in any line. */
static uint64_t count_common(const struct sample_line *one, const struct sample_line *other,
                             const struct field_style *style, uint64_t *count)
{
    uint64_t common = 0;
    *count = 0;
    for (const char *at = one->begin, *below = other->begin; at && below;) {
        struct field field = field_next(style, &at, one->end);
        struct field second = field_next(style, &below, other->end);
        size_t length = (size_t)(field.end - field.begin);
        if (field_is_missing(&field))
            continue;
        ++*count;
        common += length == (size_t)(second.end - second.begin) &&
                  memcmp(field.begin, second.begin, length) == 0;
    }
    return common;
}

/* Returns whether a text of the line recurs lower in its column, which shows that it is not a
 * column name. A repetition of the whole header does not count. */
static bool has_texts_again(const struct sample *sample, uint32_t head,
                            const struct field_style *style)
{
    for (uint32_t i = head + 1; i < sample->count; i++) {
        uint64_t count;
        uint64_t common = count_common(&sample->lines[head], &sample->lines[i], style, &count);
        if (common > 0 && common < count)
            return true;
    }
    return false;
}

bool sample_is_units(const struct sample *sample, uint32_t at, const struct field_style *style)
{
    if (at + 1 >= sample->count)
        return false;
    struct head head = compare_head(sample, at, style);
    return head.numbers == 0 && head.above_numbers > 0 && !has_texts_again(sample, at, style);
}

int sample_find_header(const struct sample *sample, uint32_t head_at,
                       const struct field_style *style, const struct import_options *options,
                       const char *path, bool *has_header, struct error *error)
{
    struct head head = compare_head(sample, head_at, style);
    *has_header = options->header == IMPORT_HEADER_YES;
    if (options->header != IMPORT_HEADER_AUTO)
        return ONWARD_OK;
    if (head.texts == 0)
        *has_header = has_column_numbers(&head);
    else if (head.numbers == 0 && head.above_numbers == 0)
        *has_header = !has_texts_again(sample, head_at, style);
    else if (head.numbers == 0 || (head.above_numbers > 0 && head.is_run))
        *has_header = true;
    else if (head.above_numbers > 0)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s:%" PRIu64 ": has names and numbers: if it is a header add --header "
                         "yes, if it is a sample --header no",
                         path, sample->lines[head_at].number);
    if (!*has_header && head.texts == 0 && head.is_run && head.numbers > 2 && head.first == 0)
        import_tell(options, true,
                    "%s:%" PRIu64 ": is read as a sample; if it holds column numbers add --header "
                    "yes",
                    path, sample->lines[head_at].number);
    return ONWARD_OK;
}
