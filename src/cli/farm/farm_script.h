/* farm_script.h - tells a program from a list of commands. Both may be executable text files, and
 * `onward farm FILE` accepts either. */
#ifndef FARM_FARM_SCRIPT_H
#define FARM_FARM_SCRIPT_H

#include <stdbool.h>

/* Whether the executable file at path is a program for the values on standard input. Warns if the
 * file is taken for a list although standard input may hold values. */
bool farm_script_is_program(const char *path);

#endif
