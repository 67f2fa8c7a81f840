/* constructor.h - what the constructors of libonward-entry can count on. */
#ifndef ENTRY_CONSTRUCTOR_H
#define ENTRY_CONSTRUCTOR_H

#include <limits.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

extern const char *gnu_get_libc_version(void) __attribute__((weak));

/* Writes the path of this process's program, and returns its file name. Returns "" unless the C
 * library is GNU's, since no other passes the command to a constructor. */
static inline const char *constructor_find_program(char path[PATH_MAX])
{
    ssize_t length = gnu_get_libc_version ? readlink("/proc/self/exe", path, PATH_MAX - 1) : 0;
    path[length > 0 ? length : 0] = '\0';
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

#endif
