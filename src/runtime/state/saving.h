/* saving.h - a thread writes a copy of this worker's shards to a checkpoint while the steps go on.
 *
 * The thread calls neither MPI nor HDF5. It pauses between writes, so that it hardly delays a step
 * on the same core. If the shard is too large for long pauses, the thread has the lowest priority.
 * A worker runs at most one saving at a time. */
#ifndef RUNTIME_SAVING_H
#define RUNTIME_SAVING_H

#include <stdbool.h>

#include "base/error.h"
#include "store/checkpoint/checkpoint.h"

struct saving;

/* Starts the thread that writes `count` shards to the run directory `run`. Takes ownership of them,
 * even on error. `run` must stay valid until saving_end. */
int saving_begin(const char *run, struct checkpoint_staged *const *staged, uint32_t count,
                 struct saving **saving, struct error *error);
/* Whether saving_end would return at once. */
bool saving_is_done(const struct saving *saving);
/* Asks the thread to stop as soon as it can. Does not wait. */
void saving_give_up(struct saving *saving);
/* Waits for the thread, frees the saving and returns its outcome. Fills the shards on success. */
int saving_end(struct saving *saving, struct checkpoint_shard *shards, struct error *error);

#endif
