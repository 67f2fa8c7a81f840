/* slow_files.c - calls that take half a second, for a program that loads this before the C library
 * (LD_PRELOAD): a rename of a path that contains the text in $SLOW_RENAME, and, once the file is
 * there that $SLOW_CLOSEDIR names, each closedir. A rename that contains $STUCK_RENAME takes ten
 * minutes, and one that contains $FATAL_RENAME kills the process. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE 1 /* RTLD_NEXT */
#endif
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { SLOW_US = 500000, STUCK_S = 600 };

#define SEEN __attribute__((visibility("default")))

SEEN int rename(const char *from, const char *to);
SEEN int closedir(DIR *directory);

static bool is_named(const char *variable, const char *path)
{
    const char *text = getenv(variable);
    return text && strstr(path, text);
}

int rename(const char *from, const char *to)
{
    int (*real)(const char *, const char *) = NULL;
    *(void **)&real = dlsym(RTLD_NEXT, "rename");
    if (is_named("FATAL_RENAME", from))
        kill(getpid(), SIGKILL);
    if (is_named("STUCK_RENAME", from))
        sleep(STUCK_S);
    if (is_named("SLOW_RENAME", from))
        usleep(SLOW_US);
    if (real)
        return real(from, to);
    errno = ENOSYS;
    return -1;
}

int closedir(DIR *directory)
{
    int (*real)(DIR *) = NULL;
    const char *file = getenv("SLOW_CLOSEDIR");
    *(void **)&real = dlsym(RTLD_NEXT, "closedir");
    if (file && access(file, F_OK) == 0)
        usleep(SLOW_US);
    if (real)
        return real(directory);
    errno = ENOSYS;
    return -1;
}
