/* outage.h - the errors of system calls that show a fault of storage or network. */
#ifndef BASE_OUTAGE_H
#define BASE_OUTAGE_H

#include <errno.h>
#include <stdbool.h>
#include <string.h>

/* A reset connection and a broken pipe are missing, because they follow the death of any peer.
 * python/onward/_script/member.py passes on each errno, and has no list of its own. */
static const int outage_errors[] = {ESTALE,       EIO,       ENOSPC,      EDQUOT,    EROFS,
                                    ENOTCONN,     ETIMEDOUT, ESHUTDOWN,   EHOSTDOWN, EHOSTUNREACH,
                                    ECONNREFUSED, ENETDOWN,  ENETUNREACH, EREMOTEIO, ECOMM};

static inline bool outage_is_fault(int error)
{
    for (size_t i = 0; i < sizeof outage_errors / sizeof *outage_errors; i++)
        if (outage_errors[i] == error)
            return true;
    return false;
}

/* A file is missing after a typo, and while its file system is not mounted. Only the next start can
 * tell which it is. */
static inline bool outage_is_possible(int error)
{
    return error == ENOENT || outage_is_fault(error);
}

/* Returns such an error if the line has its text, as after perror, or else 0. */
static inline int outage_find_error(const char *line)
{
    for (size_t i = 0; i < sizeof outage_errors / sizeof *outage_errors; i++)
        if (strstr(line, strerror(outage_errors[i])))
            return outage_errors[i];
    return strstr(line, strerror(ENOENT)) ? ENOENT : 0;
}

#endif
