/* options.h - reads the options of a verb with argp. A bad one ends the process with one line and
 * status 2. */
#ifndef LAUNCH_OPTIONS_H
#define LAUNCH_OPTIONS_H

#include <argp.h>
#include <stdbool.h>
#include <stdint.h>

/* Reads argv by argp, and makes its failures one line and status 2. name: "onward run". */
void options_parse(const struct argp *argp, const char *name, int argc, char **argv, void *input);

/* Shows the options of a verb, as --help does. */
int options_show(const struct argp *argp, const char *name);
/* Whether help is all that is asked for: for verbs that look at their words before the options. */
bool options_ask_help(int argc, char **argv);
/* Makes --help call `show' instead of printing the options. Its result is the exit status. */
void options_show_by(int (*show)(const struct argp *argp, const char *name));

/* For a parser: says "onward: TEXT" and ends the process with status 2. */
void options_refuse(const char *format, ...) __attribute__((noreturn, format(printf, 1, 2)));

/* Moves a subcommand, such as `ls' of `ckpt', before the options. `valued` lists the options that
 * take an argument, and ends with NULL. Returns false if there is no subcommand. */
bool options_word_first(int argc, char **argv, const char *const *valued);

/* A whole number from low to high, as the value of `option`; refuses anything else. */
int64_t options_number(const char *option, const char *text, int64_t low, int64_t high);
/* A number of seconds above 0, up to high. */
double options_seconds(const char *option, const char *text, double high);

#endif
