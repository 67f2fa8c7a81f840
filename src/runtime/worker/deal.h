/* deal.h - changes the workers' subtasks between two steps, without a change of the lineup.
 *
 * The controller offers a deal (core/pace/pace.h) to worker 0 alone. Every few sums the workers
 * hold a meeting, in which worker 0 broadcasts its newest offer. All workers therefore learn of a
 * deal in the same sum, and take it when the next step begins. A meeting is a part of its sum: if a
 * member is lost in it, the lineup changes, and the new epoch begins with equal shares. */
#ifndef RUNTIME_DEAL_H
#define RUNTIME_DEAL_H

#include "core/lineup.h"
#include "runtime/member/messages.h"

enum { DEAL_MAX_WORKERS = 7000 }; /* An offer is one message. */

/* Only deal.c uses the fields. */
struct deal {
    uint32_t offered, agreed, taken;    /* numbers of deals; 0: equal shares */
    uint32_t applied;                   /* `taken`, or 0 in a step that needs equal shares */
    struct lineup_range *offer, *table; /* of `offered` and `agreed`, by rank; one allocation */
    int *ranks;                         /* of `taken`: the workers in the order of their subtasks */
    uint32_t *bounds;                   /* and where the subtasks of each begin */
    uint32_t sums_left, sums_apart;     /* until the next meeting; between the last one and that */
    int64_t meeting_ns;
};

/* Takes ORDER_DEAL, which the ranges follow. */
void deal_take_offer(struct onward *ow, const struct message *order);
/* Call this in each sum, before its exchange. Returns an enum onward_error. */
int deal_meet(struct onward *ow);
/* Returns whether the workers have agreed on a deal that they have yet to take. */
bool deal_is_due(const struct onward *ow);
/* Call this as a step begins. Takes the agreed deal, and then does deal_apply. */
void deal_begin_step(struct onward *ow);
/* Sets the subtasks of ow->role, and of the sums, after other code has given them equal shares. */
void deal_apply(struct onward *ow);
/* Frees the deals, and returns to deal 0. */
void deal_forget(struct onward *ow);

#endif
