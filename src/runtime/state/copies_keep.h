/* copies_keep.h - removes shard copies once all workers agree that they are obsolete. */
#ifndef RUNTIME_COPIES_KEEP_H
#define RUNTIME_COPIES_KEEP_H

#include "core/cadence.h"
#include "runtime/member/handle.h"

struct copies_agreement {
    int64_t interval;     /* steps to the next copy */
    bool newest_is_whole; /* every worker wrote its newest copy */
    bool flight_ended, flight_is_whole;
    bool lacks_room;    /* some worker had no room for its newest copy */
    int64_t saved_step; /* newest checkpoint that all workers know of; -1: none */
    uint64_t bytes;     /* of the largest part */
    struct cadence_sample sample;
};

/* Records the agreement, and removes the copies that are no longer needed. */
void copies_settle(struct onward *ow, const struct copies_agreement *agreed);
/* Removes dispensable sets before a new copy is written. */
void copies_make_room(struct onward *ow, const struct copies_agreement *agreed);

#endif
