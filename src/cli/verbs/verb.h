/* verb.h - a verb of the command onward. Each verb's file defines a struct verb, and main.c lists
 * them. */
#ifndef LAUNCH_VERB_H
#define LAUNCH_VERB_H

#include <stdbool.h>

struct verb {
    const char *name; /* NULL: the summary is a heading in the list of verbs */
    const char *summary;
    int (*run)(int argc, char **argv); /* argv[0] is the verb; returns the exit status */
};

/* Returns whether `name` means this verb. mpiexec means mpirun, and any Python means python. */
bool verb_is(const struct verb *verb, const char *name);
/* Returns the verb for a launcher of this site, under any of its names and paths, or NULL. */
const struct verb *verb_of_site(const char *name);
/* Runs `onward run' in the place of a job step, on these hosts of the batch job: NAME:SLOTS,... */
int verb_run_on_step(int argc, char **argv, const char *hosts);
/* Looks up a verb in a list that ends with NULL. Prints an error and returns NULL if there is no
 * such verb. */
const struct verb *verb_find(const struct verb *const *verbs, const char *name);
/* Lists the verbs, or shows the manual of the verb that argv[1] names. */
int verb_help(const struct verb *const *verbs, int argc, char **argv);

/* Prints the completions of the last word of a command line (complete.c). */
int complete(const struct verb *const *verbs, int argc, char **argv);

#endif
