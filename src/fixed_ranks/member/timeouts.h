/* timeouts.h - tells a rank that has given up waiting from the rank that it has waited for.
 *
 * NCCL's watchdog aborts the ranks that wait in a collective, and not the one that is stuck. gloo
 * raises an error in them. Their members therefore stay for a moment, so that the launcher can find
 * the rank that is left (launch/detect/hangs.c). */
#ifndef FIXED_RANKS_TIMEOUTS_H
#define FIXED_RANKS_TIMEOUTS_H

#include "fixed_ranks/member/member_state.h"

/* Call this after each step. */
void timeouts_note_step(struct member *member);
/* Call this for a rank that has ended. Returns whether it may have given up waiting. */
bool timeouts_explain_end(const struct member *member, const struct rank *rank);
/* Call this repeatedly after such an end, which was seen at begin_s. Returns false once the member
 * is to report its own failure. */
bool timeouts_hold(struct member *member, double begin_s);

#endif
