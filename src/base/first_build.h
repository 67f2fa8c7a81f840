/* first_build.h - lets a program behind a wrapper run as it was first built. Both preloaded
 * libraries use this. */
#ifndef BASE_FIRST_BUILD_H
#define BASE_FIRST_BUILD_H

#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/first_versions.h"

/* The launcher knows only the words of the command, and a wrapper may start any program. So a
 * preloaded library calls this as a program begins. A new build gives way to its first version, and
 * any other program with MPI asks the launcher to keep it. The calls pass all wrappers. */
static inline void first_build_enter(const char *run, const char *program, char **argv)
{
    char link[2 * PATH_MAX];
    if (*program != '/' || strstr(program, "/" FIRST_VERSIONS_FOLDER "/"))
        return;
    snprintf(link, sizeof link, "%.3900s/" FIRST_VERSIONS_FOLDER "/" FIRST_VERSIONS_CHANGED "%s",
             run, program);
    if (syscall(SYS_faccessat, AT_FDCWD, link, F_OK) == 0)
        syscall(SYS_execve, link, argv, environ);
    snprintf(link, sizeof link, "%.3900s/" FIRST_VERSIONS_FOLDER "/" FIRST_VERSIONS_STARTED "%s",
             run, strrchr(program, '/'));
    if (dlsym(RTLD_DEFAULT, "MPI_Init"))
        syscall(SYS_symlinkat, program, AT_FDCWD, link); /* Another rank may have been first. */
    (void)dlerror();
}

#endif
