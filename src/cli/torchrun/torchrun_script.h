/* torchrun_script.h - finds the Python that runs a script, and asks it for the number of GPUs. */
#ifndef CLI_TORCHRUN_SCRIPT_H
#define CLI_TORCHRUN_SCRIPT_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/torchrun/torchrun_options.h"

enum { TORCHRUN_PYTHON_WORDS = 3 };

/* Returns whether a word names a file of Python that cannot run by itself. */
bool torchrun_is_script(const char *word);

/* Writes the words that go before `first`, such as python3 -u, and returns their number. Refuses a
 * script or program that is not there. */
uint32_t torchrun_python_words(const struct torchrun_options *options, const char *first,
                               char *words[TORCHRUN_PYTHON_WORDS]);

/* Rewrites a command that runs Python in another way, such as `python3 train.py' or a console
 * script, as `PYTHON -u SCRIPT'. The result replaces the first *taken words, and is 0 words long
 * for any other program. */
uint32_t torchrun_unwrap(char *const *command, char *words[TORCHRUN_PYTHON_WORDS], uint32_t *taken);

/* Returns the Python that torchrun would take, or refuses. */
char *torchrun_find_python(void);

/* Returns the ranks on each host for a value of --nproc-per-node, or refuses it. */
uint32_t torchrun_count_ranks(const char *text, uint32_t most);

#endif
