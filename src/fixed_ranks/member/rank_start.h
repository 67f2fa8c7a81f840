/* rank_start.h - starts a member's ranks, and hands them their state.
 *
 * A rank needs only the preamble of its part to begin (store/checkpoint/script_part.h). So it
 * imports and sets up while the rest travels, and waits for SCRIPT_STATE where it first loads a
 * value.
 *
 *     the runtime brings          the member
 *     the first bytes of a part   starts the ranks, and greets them from a thread
 *     the whole part              fetches the blobs that the part omits, and sends SCRIPT_STATE
 *
 * A small state has no first round, and its ranks start in the second line. */
#ifndef FIXED_RANKS_RANK_START_H
#define FIXED_RANKS_RANK_START_H

#include "fixed_ranks/member/member_state.h"
#include "runtime/state/own_state.h"

/* The context is the member. */
own_preview rank_start_early;
/* Call this once the change of the lineup has ended, however it has. */
void rank_start_end_thread(struct member *member);

/* Call this once the worker has its role. Returns false if the hosts do not fit the ranks. */
bool rank_start_take_role(struct member *member);
/* Collective. Starts the ranks unless they run already. Returns whether the member goes on. */
bool rank_start_finish(struct member *member);
/* Sends each rank that has connected what it still lacks, as far as the member has that. */
void rank_start_greet(struct member *member);

#endif
