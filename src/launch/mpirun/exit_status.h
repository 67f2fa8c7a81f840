/* exit_status.h - the status with which mpirun alone would have ended a plain program. */
#ifndef LAUNCH_EXIT_STATUS_H
#define LAUNCH_EXIT_STATUS_H

#include "base/process/child.h"
#include "host/rank/ranks.h"

/* Returns mpirun's own status, or that of the first rank that failed if mpirun hung or was killed.
 * Returns 0 if neither shows a failure. */
int exit_status_of(const struct child *mpirun, const struct ranks *ranks);

/* `list` is a value of --no-restart-on: statuses with commas between them, or "any". */
bool exit_status_is_list(const char *list);
bool exit_status_is_listed(int status, const char *list);

#endif
