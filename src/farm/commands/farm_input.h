/* farm_input.h - the commands of a farm, from what the user gives: a file of commands, or a
 * template with values from the command line, from the lines of files, or from the rows of a
 * table. */
#ifndef LAUNCH_FARM_INPUT_H
#define LAUNCH_FARM_INPUT_H

#include <stdbool.h>
#include <stdint.h>

#include "commands.h"
#include "error.h"

struct farm_input {
    const char *template; /* NULL: the lines or values are the commands */
    const char *replaced; /* stands for the value in the template, instead of {}; NULL: {} does */
    const char *file;     /* "-": standard input; NULL: values */
    bool ends_with_nul;   /* the lines of files, instead of with a newline */
    char separator;       /* between the columns of a row of file; 0: a line is one value */
    const char *column_pattern; /* a regular expression between the columns of a value, or NULL */
    bool header;                /* the first row, or value of each group, has the columns' names */
    bool is_linked;             /* all groups move together; shorter ones begin again */
    uint32_t max_values;        /* rows that one command gets; 0: one */
    bool repeats_words;         /* the word around {} is repeated for each value */
    /* Groups, each behind a mark, which the first may lack: ":::" before values, "::::" before
     * files, of which each is a group. Each combination of the groups is a row. With a "+" behind
     * the mark a group moves along with the one before, as far as both go. */
    char *const *values;
    uint32_t value_count;
    struct commands_writer *tags; /* gets the values of each command, with blanks between; may be
                                     NULL */
};

/* Whether a word is one of these marks; *of_files, *is_linked: which. */
bool farm_input_mark(const char *word, bool *of_files, bool *is_linked);

/* Appends all commands to writer. Errors name the file and line. */
int farm_input_read(const struct farm_input *input, struct commands_writer *writer,
                    struct error *error);

#endif
