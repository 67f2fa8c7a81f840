/* cell.c - see cell.h. */
#include "base/cell.h"

#include <stdlib.h>
#include <string.h>

/* Some spreadsheets trim a cell before they look at it. */
bool cell_is_formula(const char *text)
{
    char *end;
    text += strspn(text, " \t\r\n");
    if (!*text || !strchr("=+-@", *text) || !text[1])
        return false;
    strtod(text, &end);
    return *end != '\0' || text[strspn(text, "+-.0123456789eE")] != '\0';
}

/* A spreadsheet may split at other separators too, and then finds a formula behind one. */
static bool hides_formula(const char *text)
{
    for (; (text = strpbrk(text, ",;\t")) != NULL; text++)
        if (cell_is_formula(text + 1))
            return true;
    return false;
}

/* A quote within a cell of a TSV file is text for pandas and spreadsheets. Leaving such a cell as
 * it is serves awk and cut. */
void cell_write(FILE *file, char separator, const char *prefix, const char *text)
{
    bool has_quote = separator == '\t' ? *text == '"' : strchr(text, '"') != NULL;
    if (!has_quote && !strchr(text, separator) && !strpbrk(text, "\r\n") && !hides_formula(text)) {
        fputs(prefix, file);
        fputs(text, file);
        return;
    }
    fprintf(file, "\"%s", prefix);
    for (; *text; text++) {
        if (*text == '"')
            putc('"', file);
        putc(*text, file);
    }
    putc('"', file);
}
