/* salvage.h - shares out the subtasks of a round that a loss has left undone.
 * See doc/developers/kept.md.
 *
 * Each worker keeps the ranges of subtasks that it has added, as nodes of the sum tree. All workers
 * get the same holdings in a roll call, and so make the same plan. */
#ifndef CORE_SALVAGE_H
#define CORE_SALVAGE_H

#include <stdbool.h>

#include "core/lineup.h"

/* Every worker sends to every other in the exchange of such a sum, which bounds their number. */
enum { SALVAGE_MOST_RANGES = 8, SALVAGE_MOST_WORKERS = 256 };

/* The ranges whose sums one worker has. None is empty. */
struct salvage_holding {
    uint32_t count;
    struct lineup_range ranges[SALVAGE_MOST_RANGES];
};

struct salvage_piece {
    struct lineup_range range;
    uint32_t worker;
    bool is_held; /* else the worker has yet to compute it */
};

/* Writes pieces that cover all subtasks, in their order, and returns how many they are. `pieces`
 * has room for worker_count * SALVAGE_MOST_RANGES. The missing subtasks are shared out evenly, and
 * each worker has at least one piece. A worker's nodes fit into SUMTREE_MAX_NODES vectors. Returns
 * 0 if nothing is held, or if there is no such plan. All subtasks are then computed again. */
uint32_t salvage_plan(const struct salvage_holding *holdings, uint32_t worker_count,
                      uint32_t subtask_count, struct salvage_piece *pieces);

#endif
