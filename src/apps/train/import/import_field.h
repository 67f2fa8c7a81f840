/* import_field.h - splits a table's line into fields, and parses their numbers.
 *
 * A table's style is its separator and decimal mark. A decimal point gives 4.7 and 1,234.5; a
 * decimal comma gives 4,7 and 1.234,5. */
#ifndef STORE_IMPORT_FIELD_H
#define STORE_IMPORT_FIELD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { FIELD_SHOWN_BYTES = 24, FIELD_NAME_BYTES = 128 };

struct field_style {
    char separator; /* ' ': any number of blanks */
    char decimal;   /* '.' or ',' */
};

/* A field's text, without the surrounding blanks and quotes. */
struct field {
    const char *begin, *end;
    bool is_quoted;
};

/* Takes the field at *at, and moves *at to the next one, or to NULL after the last. */
struct field field_next(const struct field_style *style, const char **at, const char *line_end);
uint64_t field_count(const struct field_style *style, const char *line, const char *line_end);

/* This fast path parses a plain decimal number without blanks, as nearly all fields are, and
 * advances *at. The result matches strtod bit for bit. If the function returns false, *at is
 * unchanged: use field_next and field_number instead. */
bool field_quick_number(const struct field_style *style, const char **at, const char *line_end,
                        double *value);

/* Parses the whole field as a decimal number; hexadecimal, nan and inf are refused. Thousands may
 * be separated, as in 1,234.5, and the minus sign may be U+2212. */
bool field_number(const struct field_style *style, const struct field *field, double *value);

/* Works like field_number, but also reads True and False, in any letter case, as 1 and 0. */
bool field_value(const struct field_style *style, const struct field *field, double *value);

/* Returns whether a line is a comment. Comments begin with #, but spreadsheet errors such as #N/A
 * are not comments. */
bool field_begins_comment(const char *line);
/* Returns whether a line holds only blanks. */
bool field_is_empty_line(const char *line);

/* Returns whether the field is empty or marks a missing value, as NA, NaN and null do. */
bool field_is_missing(const struct field *field);
bool field_is(const struct field *field, const char *word); /* ignores letter case */

/* Copies the field's text, truncated to fit. Doubled quotes become single, and line breaks become
 * blanks. The text is normalised to Unicode NFC so that each name has one spelling, even with the
 * separate accents that macOS writes. */
char *field_text(const struct field *field, char *text, size_t text_bytes);
/* Returns whether the field is valid UTF-8, as names must be. Other encodings usually fail. */
bool field_is_utf8(const struct field *field);
/* Returns a shortened, printable form of the field for messages. */
const char *field_shown(const struct field *field, char text[FIELD_SHOWN_BYTES + 4]);

#endif
