/* path_traits.h - what the name of a path says of its file. Evidence of what a program did with the
 * file comes first, so callers ask here only for want of that. No function here does any I/O. */
#ifndef BASE_PATH_TRAITS_H
#define BASE_PATH_TRAITS_H

#include <stdbool.h>

enum path_trait {
    /* by a folder on the way */
    PATH_OF_KERNEL = 1 << 0,      /* /dev, /proc or /sys */
    PATH_SYSTEM_LIBRARY = 1 << 1, /* in /lib or /usr/lib */
    PATH_INSTALLED = 1 << 2,      /* in a package of Python */
    PATH_OF_RUNTIME = 1 << 3,     /* Python's or onward's own modules, or the host's /run */
    PATH_BYTECODE = 1 << 4,
    PATH_IN_REPOSITORY = 1 << 5,
    PATH_OF_LIBRARY = 1 << 6, /* a library's cache, run folder or lock */
    PATH_OF_ONWARD = 1 << 7,
    /* by the last name */
    PATH_PYTHON = 1 << 8,
    PATH_SHELL_SCRIPT = 1 << 9,
    PATH_LIBRARY_TEMPORARY = 1 << 10, /* what MPI or PyTorch make in /tmp */
    PATH_DATABASE = 1 << 11,
    PATH_COMPRESSED = 1 << 12,
    PATH_HDF5 = 1 << 13,
    PATH_CACHE = 1 << 14, /* prepared data */
    PATH_CHECKPOINT = 1 << 15,
    PATH_OF_DAY = 1 << 16, /* It has the eight digits of a date, so many jobs may share it. */
    PATH_CREDENTIALS = 1 << 18,
    /* by the whole text, which is to be a short relative path */
    PATH_OUTPUT = 1 << 17
};

/* Returns whether the path has one of these traits. A folder has the traits of what lies in it. */
bool path_is(const char *path, unsigned traits);

#endif
