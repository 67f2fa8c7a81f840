/* newcomer.h - watches the new process while the controller is inside MPI_Comm_spawn.
 *
 * If the new process dies before starting MPI, the call never returns and the task has no leader.
 * The controller then kills itself after a second, and another member takes over. */
#ifndef RUNTIME_NEWCOMER_H
#define RUNTIME_NEWCOMER_H

#include <limits.h>

#include "base/background.h"

struct newcomer_watch {
    struct background_task task;
    atomic_bool is_over;
    char path[PATH_MAX]; /* as in spawned.h */
};

/* Starts the watching thread. If it cannot start, the slower watchdog still bounds the spawn. */
void newcomer_watch_begin(struct newcomer_watch *watch, const char *path);
void newcomer_watch_end(struct newcomer_watch *watch);

#endif
