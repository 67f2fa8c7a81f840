/* import_field.c - see import_field.h. */
#include "apps/train/import/import_field.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <utf8proc.h>

enum { NUMBER_BYTES = 512, QUICK_DIGITS = 15, QUICK_DECIMALS = 22 };

static bool is_blank(char c)
{
    return c == ' ' || c == '\t';
}

/* A blank or tab that is the separator does not count as padding. */
static bool is_padding(const struct field_style *style, char c)
{
    return is_blank(c) && c != style->separator;
}

/* Finds the closing quote of a quoted field, skipping doubled quotes. */
static const char *find_quote(const char *from, const char *line_end)
{
    const char *quote = memchr(from, '"', (size_t)(line_end - from));
    while (quote && quote + 1 < line_end && quote[1] == '"')
        quote = memchr(quote + 2, '"', (size_t)(line_end - quote - 2));
    return quote;
}

static const char *find_separator(const struct field_style *style, const char *from,
                                  const char *line_end)
{
    const char *found = memchr(from, style->separator, (size_t)(line_end - from));
    return found ? found : line_end;
}

/* Returns the start of the next field, or NULL at the end. A run of blanks is one separator. */
static const char *skip_separator(const struct field_style *style, const char *at,
                                  const char *line_end)
{
    if (at == line_end)
        return NULL;
    at++;
    while (style->separator == ' ' && at < line_end && is_blank(*at))
        at++;
    return style->separator == ' ' && at == line_end ? NULL : at;
}

struct field field_next(const struct field_style *style, const char **at, const char *line_end)
{
    const char *begin = *at;
    while (begin < line_end &&
           (style->separator == ' ' ? is_blank(*begin) : is_padding(style, *begin)))
        begin++;
    const char *quote = begin < line_end && *begin == '"' ? find_quote(begin + 1, line_end) : NULL;
    const char *stop = find_separator(style, quote ? quote + 1 : begin, line_end), *end = stop;
    while (end > begin && is_padding(style, end[-1]))
        end--;
    *at = skip_separator(style, stop, line_end);
    if (quote && quote + 1 == end)
        return (struct field){begin + 1, quote, true};
    if (end - begin > 1 && *begin == '\'' && end[-1] == '\'')
        return (struct field){begin + 1, end - 1, false};
    return (struct field){begin, end, false};
}

uint64_t field_count(const struct field_style *style, const char *line, const char *line_end)
{
    uint64_t count = 0;
    for (const char *at = line; at; count++)
        field_next(style, &at, line_end);
    return count;
}

/* These powers of ten are exact as doubles. Dividing an integer below 2^53 by one of them therefore
 * rounds only once, as strtod does. */
static const double powers[QUICK_DECIMALS + 1] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                                  1e8,  1e9,  1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
                                                  1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};

bool field_quick_number(const struct field_style *style, const char **at, const char *line_end,
                        double *value)
{
    const char *c = *at, *point = NULL;
    bool is_negative = c < line_end && *c == '-';
    uint64_t whole = 0;
    const char *first = c += is_negative;
    for (; c < line_end && ((*c >= '0' && *c <= '9') || (*c == style->decimal && !point)); c++)
        if (*c == style->decimal)
            point = c;
        else
            whole = 10 * whole + (uint64_t)(*c - '0');
    ptrdiff_t digits = c - first - (point ? 1 : 0);
    if (style->decimal == style->separator || digits < 1 || digits > QUICK_DIGITS ||
        (c < line_end && *c != style->separator))
        return false;
    double number = (double)whole / powers[point ? c - point - 1 : 0];
    *value = is_negative ? -number : number;
    *at = skip_separator(style, c, line_end);
    return true;
}

/* Returns the length of the thousands separator at `at`, or 0. A point or comma counts unless it is
 * the decimal mark. */
static size_t group_mark(const char *at, char decimal)
{
    static const char *const marks[] = {
        " ", "\xc2\xa0", "\xe2\x80\xaf", "\xe2\x80\x89", "\xe2\x80\x99", "'"};
    if (*at == (decimal == '.' ? ',' : '.'))
        return 1;
    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++)
        if (strncmp(at, marks[i], strlen(marks[i])) == 0)
            return strlen(marks[i]);
    return 0;
}

/* Removes thousands separators from a number's integer part. Returns false if a separator does not
 * precede three digits, or follows a leading zero as in 0,234. */
static bool join_groups(char *number, char decimal)
{
    char *to = number, *from = number;
    size_t size, group = 0;
    bool is_grouped = false, begins_with_0 = number[strspn(number, "+-")] == '0';
    for (; *from && *from != decimal && *from != 'e' && *from != 'E'; from += size) {
        size = group_mark(from, decimal);
        if (size > 0 && (is_grouped ? group != 3 : group < 1 || group > 3 || begins_with_0))
            return false;
        is_grouped = is_grouped || size > 0;
        group = size > 0 ? 0 : group + (*from >= '0' && *from <= '9');
        if (size == 0) {
            *to++ = *from;
            size = 1;
        }
    }
    memmove(to, from, strlen(from) + 1);
    return !is_grouped || group == 3;
}

/* Removes `mark` and adjacent blanks from the start or end of a number. Returns false if the mark
 * is absent or is the whole field. */
static bool strip_mark(struct field *number, const char *mark)
{
    size_t size = strlen(mark);
    if ((size_t)(number->end - number->begin) <= size)
        return false;
    if (memcmp(number->begin, mark, size) == 0)
        number->begin += size;
    else if (memcmp(number->end - size, mark, size) == 0)
        number->end -= size;
    else
        return false;
    while (number->begin < number->end && is_blank(*number->begin))
        number->begin++;
    while (number->begin < number->end && is_blank(number->end[-1]))
        number->end--;
    return true;
}

static void strip_currency(struct field *number)
{
    static const char *const marks[] = {"$", "\xe2\x82\xac", "\xc2\xa3",
                                        "\xc2\xa5"}; /* euro, pound, yen */
    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++)
        if (strip_mark(number, marks[i]))
            return;
}

/* Accepts -5, SAP's 5-, the accountants' (5), and the minus sign U+2212. */
static bool strip_minus(struct field *number)
{
    if (number->end - number->begin > 2 && *number->begin == '(' && number->end[-1] == ')') {
        number->begin++;
        number->end--;
        return true;
    }
    return strip_mark(number, "-") || strip_mark(number, "\xe2\x88\x92");
}

/* Copies a number, converting full-width digits and signs (from U+FF01) to ASCII. Japanese and
 * Chinese keyboards produce them. */
static void copy_narrow(const struct field *number, char *to)
{
    for (const char *c = number->begin; c < number->end; c++) {
        bool is_wide = number->end - c >= 3 && memcmp(c, "\xef\xbc", 2) == 0;
        *to++ = is_wide ? (char)((unsigned char)c[2] - 0x80 + ' ') : *c;
        c += is_wide ? 2 : 0;
    }
    *to = '\0';
}

bool field_number(const struct field_style *style, const struct field *field, double *value)
{
    char text[NUMBER_BYTES], *stop = NULL;
    struct field number = *field;
    size_t length = (size_t)(field->end - field->begin);
    if (length == 0 || length >= sizeof text || memchr(field->begin, '\0', length))
        return false;
    bool is_negative = strip_minus(&number), is_percent = strip_mark(&number, "%");
    strip_currency(&number);
    is_negative = is_negative || strip_minus(&number);
    copy_narrow(&number, text);
    if ((is_negative && (*text == '-' || *text == '+')) || !join_groups(text, style->decimal))
        return false;
    char *decimal = strchr(text, style->decimal);
    if (decimal)
        *decimal = '.';
    if (!*text || text[strspn(text, "0123456789+-.eE")])
        return false;
    *value = strtod(text, &stop);
    if (is_percent)
        *value /= 100;
    if (is_negative)
        *value = -*value;
    return stop != text && *stop == '\0';
}

bool field_is(const struct field *field, const char *word)
{
    size_t length = (size_t)(field->end - field->begin);
    return strlen(word) == length && strncasecmp(field->begin, word, length) == 0;
}

bool field_value(const struct field_style *style, const struct field *field, double *value)
{
    if (field_number(style, field, value))
        return true;
    *value = field_is(field, "true") || field_is(field, "yes");
    return *value != 0 || field_is(field, "false") || field_is(field, "no");
}

/* The texts that spreadsheets write for a value they could not compute. */
static const char *const sheet_errors[] = {"#N/A",   "#DIV/0!", "#REF!",  "#VALUE!",
                                           "#NAME?", "#NUM!",   "#NULL!", NULL};

bool field_is_empty_line(const char *line)
{
    return line[strspn(line, " \t\x1a")] == '\0'; /* DOS ended files with U+001A */
}

bool field_begins_comment(const char *line)
{
    for (size_t i = 0; sheet_errors[i]; i++)
        if (strncasecmp(line, sheet_errors[i], strlen(sheet_errors[i])) == 0)
            return false;
    return *line == '#' || strncmp(line, "```", 3) == 0; /* a Markdown code fence */
}

static bool is_among(const struct field *field, const char *const *words)
{
    for (size_t i = 0; words[i]; i++)
        if (field_is(field, words[i]))
            return true;
    return false;
}

bool field_is_missing(const struct field *field)
{
    static const char *const words[] = {"",     "NA",   "N/A",      "NaN",       "null",
                                        "nil",  "None", "-",        "?",         "inf",
                                        "-inf", "+inf", "infinity", "-infinity", NULL};
    return is_among(field, words) || is_among(field, sheet_errors);
}

/* Returns the length of the longest prefix that fits without splitting a UTF-8 character. */
static size_t whole_characters(const char *text, size_t length, size_t most)
{
    if (length <= most)
        return length;
    while (most > 0 && ((unsigned char)text[most] & 0xc0) == 0x80)
        most--;
    return most;
}

/* Combining characters start at U+0300, whose first byte is 0xcc. Text below that needs no
 * normalisation. */
static char *compose(char *text, size_t text_bytes)
{
    const unsigned char *c = (const unsigned char *)text;
    while (*c && *c < 0xcc)
        c++;
    unsigned char *composed = *c ? utf8proc_NFC((unsigned char *)text) : NULL;
    if (composed && strlen((char *)composed) < text_bytes) /* NFC makes a few characters longer */
        strcpy(text, (char *)composed);
    free(composed);
    return text;
}

char *field_text(const struct field *field, char *text, size_t text_bytes)
{
    size_t length = 0;
    size_t taken =
        whole_characters(field->begin, (size_t)(field->end - field->begin), text_bytes - 1);
    for (const char *c = field->begin; c < field->begin + taken; c++) {
        text[length++] = *c == '\n' || *c == '\r' ? ' ' : *c;
        if (field->is_quoted && *c == '"' && c + 1 < field->end && c[1] == '"')
            c++;
    }
    text[length] = '\0';
    return compose(text, text_bytes);
}

bool field_is_utf8(const struct field *field)
{
    /* Without a buffer, this only counts the characters. */
    return utf8proc_decompose((const utf8proc_uint8_t *)field->begin, field->end - field->begin,
                              NULL, 0, 0) >= 0;
}

const char *field_shown(const struct field *field, char text[FIELD_SHOWN_BYTES + 4])
{
    size_t length = (size_t)(field->end - field->begin);
    size_t taken = whole_characters(field->begin, length, FIELD_SHOWN_BYTES);
    for (size_t i = 0; i < taken; i++)
        text[i] = (unsigned char)field->begin[i] < ' ' ? '?' : field->begin[i];
    snprintf(text + taken, 4, "%s", length > taken ? "..." : "");
    return text;
}
