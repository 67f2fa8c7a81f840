/* guard.h - libonward-guard keeps the other users of a host out of mpirun and its daemons.
 *
 * These programs start processes for whoever connects to their TCP ports. PMIx believes the user ID
 * that a caller states, and has no setting against that. So the library stands in front of
 * accept(), and asks the kernel who owns the other end. The kernel knows that only for a caller on
 * the same host. An mpirun without other hosts listens on the loopback address alone
 * (base/loopback.h). */
#ifndef GUARD_GUARD_H
#define GUARD_GUARD_H

#include <stdlib.h>
#include <string.h>

#define GUARD_LIBRARY "libonward-guard.so.0"

/* Takes the library out of LD_PRELOAD, and leaves the user's value. Returns the library's path,
 * which the caller frees. Returns NULL if the list stays as it is. */
static inline char *guard_leave_preload(void)
{
    const char *given = getenv("LD_PRELOAD");
    char *list = given ? strdup(given) : NULL, *path = NULL;
    char *begin = list ? strstr(list, GUARD_LIBRARY) : NULL;
    if (begin) {
        while (begin > list && !strchr(" :", begin[-1]))
            begin--;
        const char *end = begin + strcspn(begin, " :"), *rest = *end ? end + 1 : end;
        path = strndup(begin, (size_t)(end - begin));
        memmove(begin, rest, strlen(rest) + 1);
    }
    if (path && (*list ? setenv("LD_PRELOAD", list, 1) : unsetenv("LD_PRELOAD")) != 0) {
        free(path);
        path = NULL;
    }
    free(list);
    return path;
}

#endif
