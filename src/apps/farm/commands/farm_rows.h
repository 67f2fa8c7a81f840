/* farm_rows.h - turns rows of values into commands, using a template. */
#ifndef FARM_FARM_ROWS_H
#define FARM_FARM_ROWS_H

#include "apps/farm/commands/farm_input.h"

struct farm_rows;

int farm_rows_begin(const struct farm_input *input, struct commands_writer *writer,
                    struct farm_rows **rows, struct error *error);

/* Adds a row; `where` is its position, for error messages. If the input has a header, the first row
 * is taken as that header. */
int farm_rows_add(struct farm_rows *rows, const char *const *values, uint32_t count,
                  const char *where, struct error *error);

/* Call after the last row: makes a command of the values that are left over. */
int farm_rows_end(struct farm_rows *rows, struct error *error);
void farm_rows_destroy(struct farm_rows *rows); /* NULL is allowed */

#endif
