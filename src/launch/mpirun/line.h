/* line.h - reads a command line of mpirun:
 *
 *     [OPTION...] PROGRAM [ARGUMENT...] [: [OPTION...] PROGRAM [ARGUMENT...]]...
 *
 * `recorded` followed by `programs` is a command line with the same meaning and no app file. A task
 * stores those two lists, and each start reads them again. */
#ifndef LAUNCH_LINE_H
#define LAUNCH_LINE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/texts.h"
#include "launch/hosts/command.h"

/* A zeroed struct is an empty line. Its words are borrowed, or else owned by the line. */
struct mpirun_line {
    struct texts recorded;  /* the options of the job and of the first program */
    struct texts programs;  /* the first program and all that follows it */
    struct texts passed;    /* the options that mpirun gets, but for `placement` */
    struct texts placement; /* the options that choose hosts and cores for the ranks */
    struct texts variables; /* NAME=VALUE for each -x of the first program */
    struct texts hosts;     /* the values of every --host */
    struct texts owned;
    uint32_t program_count;
    uint32_t first_ranks, later_ranks; /* 0: not given */
    const char *host_file;             /* NULL: not given, like the next three */
    const char *directory;             /* --wdir of the first program */
    const char *input;                 /* --stdin: all, none or a rank */
    const char *agent;                 /* the parameter that names the remote shell */
    bool lacks_memory;                 /* A word is missing, which the next check reports. */
};

/* Reads `words` into an empty line. The caller calls line_clear, even after an error. */
int line_read(struct mpirun_line *line, char *const *words, uint32_t count, struct error *error);
/* Adds the words of --mpirun-arg. mpirun gets even those that onward does not know, or refuses. */
void line_add_raw(struct mpirun_line *line, const struct texts *raw);
void line_clear(struct mpirun_line *line);

/* Returns the index in line->programs of the program after the one at `at`, or 0 after the last.
 * Sets *directory to that program's --wdir, or to NULL. */
uint32_t line_next_program(const struct mpirun_line *line, uint32_t at, const char **directory);

/* Returns whether an option of the placement, or its value, contains `text` in any case. */
bool line_places_by(const struct mpirun_line *line, const char *text);

/* Returns whether the line itself says where the ranks find their programs. */
bool line_names_own_path(const struct mpirun_line *line);

/* Removes an option without a value from line->passed. Returns whether it was there. */
bool line_take_flag(struct mpirun_line *line, const char *option);

/* Adapts line->passed to the way in which `command` runs the job, and refuses what cannot work.
 * Afterwards it is the whole of the command's mpirun_arguments. */
int line_fit(struct mpirun_line *line, struct command_settings *command, struct error *error);
/* Makes the command run all programs of the line, each below `parent`. */
int line_put_below(struct mpirun_line *line, const char *parent, struct command_settings *command,
                   struct error *error);

/* line_add appends a word to any list, and line_format makes a word that the line owns. A lack of
 * memory only sets lacks_memory, which line_check_memory reports. */
void line_add(struct mpirun_line *line, struct texts *list, const char *word);
char *line_format(struct mpirun_line *line, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
int line_check_memory(const struct mpirun_line *line, struct error *error);

#endif
