/* farm_input.h - builds the commands of a farm from a file of commands, or from a template and
 * values. Values come from the command line, the lines of files, or the rows of a table. */
#ifndef FARM_FARM_INPUT_H
#define FARM_FARM_INPUT_H

#include <stdbool.h>
#include <stdint.h>

#include "apps/farm/commands/commands.h"
#include "base/error.h"

struct farm_input {
    const char *template;       /* NULL: the lines or values are the commands */
    const char *replaced;       /* the placeholder to use instead of {}; NULL keeps {} */
    const char *file;           /* "-" is standard input; NULL selects `values` */
    bool ends_with_nul;         /* lines end with a NUL instead of a newline */
    char separator;             /* separates the columns of `file`; 0: a line is one value */
    const char *column_pattern; /* a regular expression that splits values into columns, or NULL */
    /* The first row, or the first value of each group, names the columns. */
    bool header;
    bool is_linked;      /* all groups advance together; shorter groups wrap around */
    uint32_t max_values; /* the most rows per command; 0 means 1 */
    bool repeats_words;  /* the word around {} is repeated for each value */
    /* Each group of values follows a mark, which the first group may omit. ":::" precedes values;
     * "::::" precedes files, and each file is a group. Each combination of the groups is a row. A
     * "+" after the mark pairs a group with the previous group, until the shorter one ends. */
    char *const *values;
    uint32_t value_count;
    /* If not NULL, this writer receives each command's values, joined with blanks. */
    struct commands_writer *tags;
};

/* Returns whether a word is a group mark. "::::" sets *of_files, and a "+" sets *is_linked. */
bool farm_input_mark(const char *word, bool *of_files, bool *is_linked);

/* Appends all commands to writer. Errors name the file and line. */
int farm_input_read(const struct farm_input *input, struct commands_writer *writer,
                    struct error *error);

#endif
