/* python_imports.h - whether a Python program imports onward, itself or by modules beside it. */
#ifndef LAUNCH_PYTHON_IMPORTS_H
#define LAUNCH_PYTHON_IMPORTS_H

#include <stdbool.h>

/* Scans the imports of the file, and of the project's modules that they name. Set is_module if
 * Python runs the file with -m; modules are then found in the current directory instead of the
 * file's. No code is run, and installed packages are not read. */
bool python_imports_onward(const char *path, bool is_module);

#endif
