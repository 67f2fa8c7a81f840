/* farm_reader.h - the lines of a file, or the rows of a table.
 *
 * Rows are as RFC 4180 has them: a value in double quotes may hold the separator, newlines and,
 * doubled, quotes. Empty lines are passed over, and so is a byte-order mark. */
#ifndef LAUNCH_FARM_READER_H
#define LAUNCH_FARM_READER_H

#include <stdbool.h>
#include <stdint.h>

#include "error.h"

struct farm_reader;

/* path: "-" is standard input. ends_with_nul: the lines, instead of with a newline. */
int farm_reader_open(const char *path, bool ends_with_nul, struct farm_reader **reader,
                     struct error *error);
void farm_reader_close(struct farm_reader *reader); /* NULL is allowed */

/* Returns the separator of a table, judged by its first line, and detects lines that end in a lone
 * carriage return. A semicolon or tab replaces an expected comma that is absent. A pipe is not
 * examined, because it cannot be read twice. */
char farm_reader_separator(struct farm_reader *reader, char separator);

/* The next row that is not empty; *found is false at the end. separator 0: a line is one value. */
int farm_reader_next(struct farm_reader *reader, char separator, bool *found, struct error *error);

/* The values of the current row, and its position, as "FILE: line 3". Valid until the next row. */
const char *const *farm_reader_values(const struct farm_reader *reader, uint32_t *count);
const char *farm_reader_where(struct farm_reader *reader);
uint64_t farm_reader_line(const struct farm_reader *reader); /* from 1 */

#endif
