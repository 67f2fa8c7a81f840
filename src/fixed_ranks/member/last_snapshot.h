/* last_snapshot.h - gives a complete script a checkpoint of its last step.
 *
 * Nobody knows the last step until the script has exited. So a script writes a snapshot whenever it
 * leaves its outermost training loop, and the member holds that file until a further step ends.
 * Such a snapshot never becomes a copy, since a restore may be unable to come back to its place. */
#ifndef FIXED_RANKS_LAST_SNAPSHOT_H
#define FIXED_RANKS_LAST_SNAPSHOT_H

#include "fixed_ranks/member/member_state.h"

/* False if the user has turned the last checkpoint off. */
bool last_snapshot_is_wanted(void);
/* Takes member->message if it is about such a snapshot. */
void last_snapshot_hear(struct member *member, struct rank *rank);
/* Frees the rank's file, unless its snapshot is of `step` or of a later step. */
void last_snapshot_drop(struct rank *rank, int64_t step);
/* Collective; call this once all scripts have exited. Returns whether the runtime has the state of
 * the last step. `lend` hands the ranks' files to the runtime, and returns whether they are whole.
 */
bool last_snapshot_lend(struct member *member, bool (*lend)(struct member *, const int64_t *));

#endif
