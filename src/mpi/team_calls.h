/* team_calls.h - exchanges among workers that must not spin while they wait, because their cores
 * belong to other processes. MPI's errors are fatal here: the task has no fault tolerance. */
#ifndef MPI_TEAM_CALLS_H
#define MPI_TEAM_CALLS_H

#include <mpi.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct team {
    MPI_Comm comm;
    /* Runs again and again while a call waits, and should sleep briefly. `turn` counts from 0. If
     * the result is false, the call gives up, and no further call may follow. */
    bool (*pause)(void *context, uint32_t turn);
    void *context;
};

/* A pause that never gives up. It suits a change of the lineup, whose watchdog bounds the wait. */
bool team_pause_briefly(void *context, uint32_t turn);

struct team_transfer {
    int peer;
    bool sends;
    void *bytes;
    uint64_t size;
};

/* All calls are collective. They return false if `pause` has given up, or memory has run out. */

/* Replaces each value with its maximum over the team. */
bool team_max(const struct team *team, int64_t *values, int count);
/* Gives each worker the `size` bytes of every worker, in the order of the ranks. */
bool team_gather_all(const struct team *team, const void *own, int size, void *all);
/* Two workers must list the transfers between them in the same order. */
bool team_exchange(const struct team *team, const struct team_transfer *transfers, size_t count);

#endif
