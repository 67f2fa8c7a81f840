/* standard_input.h - compares standard input with what the launcher has stored of an earlier start,
 * without taking anything from it. */
#ifndef STORE_INPUTS_STANDARD_INPUT_H
#define STORE_INPUTS_STANDARD_INPUT_H

#include <stdbool.h>

/* Compares the first 64 KiB, which a pipe can hold, and the length if both ends are known. Waits at
 * most a second for a pipe's writer. An input of which nothing has come counts as equal. */
bool standard_input_differs(const char *run_directory);

#endif
