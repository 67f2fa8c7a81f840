/* python_imports.h - whether a Python program imports onward, itself or by modules beside it. */
#ifndef LAUNCH_PYTHON_IMPORTS_H
#define LAUNCH_PYTHON_IMPORTS_H

#include <stdbool.h>

/* Reads the lines of imports in the file, and in the modules of the same project that they name.
 * is_module: Python runs the file by -m, and finds modules in the current directory instead of the
 * file's. No code is run, and installed packages are not read. */
bool python_imports_onward(const char *path, bool is_module);

#endif
