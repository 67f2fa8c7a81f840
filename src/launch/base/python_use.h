/* python_use.h - whether a command runs a Python program that uses the module onward. */
#ifndef LAUNCH_PYTHON_USE_H
#define LAUNCH_PYTHON_USE_H

#include <stdbool.h>
#include <stdint.h>

/* Finds the first script (FILE.py, or a file whose first line names python) or module (-m MODULE)
 * in the command. Returns that word if the program imports onward, directly or through the
 * project's own modules. Otherwise returns NULL. */
const char *python_program(char *const *words, uint32_t count);

/* Sets the environment for such a command, before it is started; does nothing for others.
 *  - Each worker computes in one thread, unless the user chose a number. PyTorch and NumPy would
 * use every core of the host in each worker. With one thread the results have the same bits on any
 * host.
 *  - Every host uses the Python of the user's environment, virtual or of conda. */
void python_prepare(char *const *words, uint32_t count);

#endif
