/* torchrun_script.h - finds the Python that runs a script, and asks it for the number of GPUs. */
#ifndef CLI_TORCHRUN_SCRIPT_H
#define CLI_TORCHRUN_SCRIPT_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/farm/torchrun_options.h"

enum { TORCHRUN_PYTHON_WORDS = 3 };

/* Returns whether a word names a file of Python that cannot run by itself. */
bool torchrun_is_script(const char *word);

/* Writes the words that go before `first`, such as python3 -u, and returns their number. Refuses a
 * script or program that is not there. */
uint32_t torchrun_python_words(const struct torchrun_options *options, const char *first,
                               char *words[TORCHRUN_PYTHON_WORDS]);

/* Returns the ranks on each host for a value of --nproc-per-node, or refuses it. */
uint32_t torchrun_count_ranks(const char *text, uint32_t most);

#endif
