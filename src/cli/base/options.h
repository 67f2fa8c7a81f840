/* options.h - reads the options of a verb with argp. A bad option ends the process with a one-line
 * message and status 2. */
#ifndef LAUNCH_OPTIONS_H
#define LAUNCH_OPTIONS_H

#include <argp.h>
#include <stdbool.h>
#include <stdint.h>

/* Parses argv with argp. An error prints one line and exits with status 2. name is the command,
 * such as "onward run". */
void options_parse(const struct argp *argp, const char *name, int argc, char **argv, void *input);

/* Shows the options of a verb, as --help does. */
int options_show(const struct argp *argp, const char *name);
/* Returns true if the arguments ask only for help. This serves verbs that inspect their arguments
 * before parsing options. */
bool options_ask_help(int argc, char **argv);
/* Makes --help call `show' instead of printing the options. `show' returns the exit status. */
void options_show_by(int (*show)(const struct argp *argp, const char *name));

/* Prints "onward: TEXT" and exits with status 2. Parsers call this to reject an option. */
void options_refuse(const char *format, ...) __attribute__((noreturn, format(printf, 1, 2)));

/* Moves a subcommand, such as `ls' of `ckpt', before the options. `valued` lists the options that
 * take an argument, and ends with NULL. Returns false if there is no subcommand. */
bool options_word_first(int argc, char **argv, const char *const *valued);

/* Parses the value of `option` as an integer from low to high, and refuses anything else. */
int64_t options_number(const char *option, const char *text, int64_t low, int64_t high);
/* Parses a number of seconds that is above 0 and at most high. */
double options_seconds(const char *option, const char *text, double high);

/* The options that a verb hands on to the program that it launches. */
enum { OPTIONS_MAX_PASSED = 160 };
struct passed_options {
    const char *verb; /* for messages */
    char *words[OPTIONS_MAX_PASSED];
    uint32_t count;
};
/* Appends an option, and its value unless that is NULL. Refuses an option that is given twice. */
void options_pass(struct passed_options *passed, const char *name, char *value);

#endif
