/* mpirun_hold.h - keeps a plain mpirun from exiting until this host's copy is saved.
 *
 * Slurm kills all that is left of a job as soon as its `exec mpirun` has exited. And mpirun exits
 * without a signal to its ranks if it misses a daemon, as when a preemption reaches another node
 * first. So the kernel stops mpirun as it removes its session folder (F_NOTIFY of fcntl(2)).
 *
 * The kernel also releases mpirun, when the last holder has closed a pipe. So a holder that dies
 * cannot leave the job stopped. */
#ifndef RUNTIME_CONTROLLER_MPIRUN_HOLD_H
#define RUNTIME_CONTROLLER_MPIRUN_HOLD_H

#include <stdbool.h>

struct mpirun_hold {
    int folder, file, removals, release[2]; /* descriptors; all are -1 if nothing is held */
};

/* Holds nothing unless Slurm itself has started mpirun, since a shell would notice the stop. */
void mpirun_hold_begin(struct mpirun_hold *hold);
/* Waits until `fd` is readable, or mpirun has begun to exit. Returns true in the second case. The
 * release then kills mpirun, unless it may end with its own status (mpirun_status.h). */
bool mpirun_hold_await(const struct mpirun_hold *hold, int fd);
/* Makes a fork a holder too, until it exits. */
void mpirun_hold_share(const struct mpirun_hold *hold);
/* `is_shared` says whether a fork may still be a holder. */
void mpirun_hold_end(struct mpirun_hold *hold, bool is_shared);

#endif
