/* farm_reader.h - reads the lines of a file, or the rows of a table.
 *
 * Rows follow RFC 4180: a value in double quotes may hold the separator, newlines and doubled
 * quotes. Empty lines are skipped, and so is a byte-order mark. */
#ifndef FARM_FARM_READER_H
#define FARM_FARM_READER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

struct farm_reader;

/* The path "-" means standard input. With ends_with_nul, lines end with a NUL, not a newline. */
int farm_reader_open(const char *path, bool ends_with_nul, struct farm_reader **reader,
                     struct error *error);
void farm_reader_close(struct farm_reader *reader); /* NULL is allowed */

/* Returns the separator of a table, judged by its first line, and detects lines that end in a lone
 * carriage return. A semicolon or tab replaces an expected comma that is absent. A pipe is not
 * examined, because it cannot be read twice. */
char farm_reader_separator(struct farm_reader *reader, char separator);

/* Reads the next non-empty row; *found is false at the end of the file. If separator is 0, each
 * line is one value. */
int farm_reader_next(struct farm_reader *reader, char separator, bool *found, struct error *error);

/* These return the current row's values and its position, such as "FILE: line 3". Both stay valid
 * until the next row is read. */
const char *const *farm_reader_values(const struct farm_reader *reader, uint32_t *count);
const char *farm_reader_where(struct farm_reader *reader);
uint64_t farm_reader_line(const struct farm_reader *reader); /* from 1 */

#endif
