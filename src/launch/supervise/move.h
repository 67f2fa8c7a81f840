/* move.h - planned restarts of mpirun, which change the hosts and lose no completed step.
 *
 * A running mpirun cannot release a host, and a spawn onto a new host is unreliable
 * (runtime/controller/spawn.c). So the task stops cleanly with a checkpoint, and mpirun restarts on
 * the hosts that are wanted then. The state comes from the copies on the hosts if it is replicated
 * and outlives the processes, otherwise from the checkpoint.
 *
 * A planned restart also replaces workers that cannot be spawned, and brings back lost hosts that
 * answer again. */
#ifndef LAUNCH_MOVE_H
#define LAUNCH_MOVE_H

#include <stdbool.h>
#include <stdint.h>

struct supervisor;

enum { MOVE_CAUSE_BYTES = 256 };

/* A zeroed struct means that no planned restart is pending. */
struct move {
    double due_s;     /* when to ask the task to stop; 0: not yet */
    double asked_s;   /* when the task was asked to stop */
    bool is_taken;    /* The task has begun to stop. */
    char request[64]; /* the name of the request, or "" if none was sent */
    char cause[MOVE_CAUSE_BYTES];
};

/* Returns how many of the requested members are missing. */
uint32_t move_missing_members(const struct supervisor *s);

/* Asks the task to stop if a planned restart is due. Returns true if the task began to stop but did
 * not finish in time. The caller then restarts mpirun anyway. */
bool move_look(struct supervisor *s);

/* Returns true if the task stopped only for the planned restart. */
bool move_is_made(const struct supervisor *s);

/* With is_on, sets the status to "restarting", so that readers do not take the task for stopped.
 * Otherwise restores the controller's last status. */
void move_tell(struct supervisor *s, bool is_on);

/* Withdraws a pending restart request, so that the next incarnation does not act on it. Returns
 * true if one was pending. */
bool move_withdraw(struct supervisor *s);

/* Resets the move. Call this before every restart, planned or not. */
void move_begin(struct supervisor *s);

/* Releases the hosts that the task has left, and informs the jobs that lent them. */
void move_settle(struct supervisor *s);

#endif
