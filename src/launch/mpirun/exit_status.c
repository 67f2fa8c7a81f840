/* exit_status.c - see exit_status.h. */
#include "launch/mpirun/exit_status.h"

#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

enum { SIGNALLED = 128, LAST_STATUS = 255 };

int exit_status_of(const struct child *mpirun, const struct ranks *ranks)
{
    if (mpirun->ended && WIFEXITED(mpirun->status) && WEXITSTATUS(mpirun->status) != 0)
        return WEXITSTATUS(mpirun->status);
    if (ranks->first_bad < 0)
        return 0;
    const struct rank *rank = &ranks->list[ranks->first_bad];
    return rank->signal ? SIGNALLED + rank->signal : rank->exit_status;
}

/* Returns whether the list is well-formed, and sets *is_listed. "any" leaves the statuses of
 * signals out, because a signal may come from outside the program. */
static bool read_list(const char *list, int status, bool *is_listed)
{
    char *end;
    *is_listed = !strcmp(list, "any") && status > 0 && status < SIGNALLED;
    for (const char *next = list; strcmp(list, "any") != 0; next = end + 1) {
        long listed = strtol(next, &end, 10);
        if (listed < 1 || listed > LAST_STATUS || (*end && *end != ','))
            return false;
        *is_listed |= listed == status;
        if (!*end)
            break;
    }
    return true;
}

bool exit_status_is_list(const char *list)
{
    bool is_listed;
    return read_list(list, 0, &is_listed);
}

bool exit_status_is_listed(int status, const char *list)
{
    bool is_listed;
    return read_list(list, status, &is_listed) && is_listed;
}
