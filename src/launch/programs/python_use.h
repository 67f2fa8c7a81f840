/* python_use.h - whether a command runs a Python program that uses the module onward. */
#ifndef LAUNCH_PYTHON_USE_H
#define LAUNCH_PYTHON_USE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

#define PYTHON_RANKS "ONWARD_RANKS"
#define PYTHON_IS_RESIDENT "ONWARD_RELAY=yes"

/* Notes those two variables if they are among the pairs of -x. Either one declares that the
 * command uses the module, whatever its files show. */
void python_take_variables(char *const *pairs, uint32_t count);

/* With PYTHON_RANKS and in a drill, each Python of the program has to load onward as it starts. */
bool python_needs_site(void);
/* Arranges that, if it is needed. */
int python_prepare_ranks(struct error *error);

/* Finds the script by which the ranks of `onward torchrun` begin. */
int python_find_entry(char *path, size_t path_bytes, struct error *error);

/* Finds the first script (FILE.py, or a file whose first line names python) or module (-m MODULE)
 * in the command. Returns that word if the program imports onward, directly or through the
 * project's own modules. Otherwise returns NULL. */
const char *python_program(char *const *words, uint32_t count);

/* Calls visit for each of the project's own modules that the command's Python program imports. */
void python_visit_modules(char *const *words, uint32_t count,
                          void (*visit)(void *context, const char *name, const char *path),
                          void *context);

/* Returns whether the program can run behind relays: it imports onward, shows no use of MPI, and
 * ONWARD_RELAY is not "no". */
bool python_is_resident(char *const *words, uint32_t count);

/* Adds the installed module onward to PYTHONPATH, so that any Python finds it. */
void python_show_module(void);

/* Prepares the environment if the command is a Python program that imports onward.
 *
 * Each worker gets one thread, unless the user chose a number. PyTorch and NumPy would otherwise
 * use every core in each worker. One thread also gives the same bits on any host. An unchanged
 * script, which may import onward for onward.keep, has the threads that it has without onward. */
void python_prepare(char *const *words, uint32_t count, bool is_worker);

#endif
