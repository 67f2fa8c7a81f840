/* rank_watch.h - shows the launcher a member's ranks, which send no heartbeats of their own.
 *
 * The member's heartbeats speak of one *watched* rank. That is a rank that a signal has stopped, or
 * else one that the member waits for. So the launcher names and kills the right process. */
#ifndef FIXED_RANKS_RANK_WATCH_H
#define FIXED_RANKS_RANK_WATCH_H

#include "fixed_ranks/member/rank_process.h"
#include "runtime/member/handle.h"

/* A zeroed struct begins the watch. */
struct rank_watch {
    uint32_t watched;    /* its place among the member's ranks */
    uint32_t told_count; /* The launcher knows so many of the processes. */
    int64_t look_ns;
    int64_t step; /* at the last look */
};

/* Call this often. `awaited` is NULL if the member waits for none of its ranks. */
void rank_watch_look(struct rank_watch *watch, struct onward *ow, const struct rank_processes *all,
                     const struct rank_process *awaited);

#endif
