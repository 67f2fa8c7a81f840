/* cell.h - writes text as one cell of a CSV or TSV file, which a spreadsheet may open. */
#ifndef BASE_CELL_H
#define BASE_CELL_H

#include <stdbool.h>
#include <stdio.h>

/* Returns whether a spreadsheet would compute this text. A signed number is no formula. */
bool cell_is_formula(const char *text);

/* Writes prefix and text, in quotes if a reader needs them (RFC 4180). Quotes do not keep a
 * spreadsheet from computing a formula; an apostrophe as the prefix does. */
void cell_write(FILE *file, char separator, const char *prefix, const char *text);

#endif
