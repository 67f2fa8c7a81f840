/* python_use.h - whether a command runs a Python program that uses the module onward. */
#ifndef LAUNCH_PYTHON_USE_H
#define LAUNCH_PYTHON_USE_H

#include <stdbool.h>
#include <stdint.h>

/* The first script (FILE.py, or a file whose first line names python) or module (-m MODULE) among
 * the words of the command, if it imports onward; NULL: it does not, or there is none. Imports by
 * the project's own modules count. The result is one of the words. */
const char *python_program(char *const *words, uint32_t count);

/* Sets the environment for such a command, before it is started; does nothing for others.
 *  - Each worker computes in one thread, unless the user chose a number. PyTorch and NumPy would
 * use every core of the host in each worker. With one thread the results have the same bits on any
 * host.
 *  - Every host uses the Python of the user's environment, virtual or of conda. */
void python_prepare(char *const *words, uint32_t count);

#endif
