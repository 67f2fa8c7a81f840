/* python_imports.h - whether a Python program, or a module beside it, uses onward or MPI. */
#ifndef LAUNCH_PYTHON_IMPORTS_H
#define LAUNCH_PYTHON_IMPORTS_H

#include <stdbool.h>

struct python_signs {
    bool imports_onward;
    bool uses_mpi; /* It names mpi4py, task.comm, a variable of mpirun, or the like. */
};

/* Is told of each file that is scanned. `name` is its path below the root of the imports. */
struct python_visitor {
    void (*visit)(void *context, const char *name, const char *path);
    void *context;
};

/* Scans the imports of the file, and of the project's modules that they name. Set is_module if
 * Python runs the file with -m; modules are then found in the current directory instead of the
 * file's. No code is run, and installed packages are not read. The visitor may be NULL. */
struct python_signs python_read_imports(const char *path, bool is_module,
                                        const struct python_visitor *visitor);

#endif
