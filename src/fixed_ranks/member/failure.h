/* failure.h - hears how a member's ranks fare, names the one that has failed, and ends the start.
 */
#ifndef FIXED_RANKS_FAILURE_H
#define FIXED_RANKS_FAILURE_H

#include "fixed_ranks/member/member_state.h"

/* Ends this process as a rank has ended: by the signal, or by the status if the signal is 0. */
_Noreturn void failure_exit(struct member *member, int signal_number, int exit_status);
_Noreturn void failure_start_again(struct member *member);

/* Ends the task after any error but ONWARD_ERR_LOST. Returns whether the member goes on. */
bool failure_check(struct member *member, int code);
/* Acts on member->message. Returns true for a message that the caller has to handle. */
bool failure_take_message(struct member *member, struct rank *rank);
/* Returns only if no rank has failed. */
void failure_look_for_end(struct member *member);

#endif
