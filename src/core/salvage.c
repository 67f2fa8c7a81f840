/* salvage.c - see salvage.h. */
#include "core/salvage.h"

#include <string.h>

#include "core/sumtree.h"

struct plan {
    struct salvage_piece *pieces; /* sorted */
    uint32_t count, subtask_count, worker_count;
    struct {
        uint32_t quota; /* subtasks that it has yet to be given */
        uint32_t range_count, node_count;
    } workers[SALVAGE_MOST_WORKERS];
};

static uint32_t end_of(const struct salvage_piece *piece)
{
    return piece->range.first + piece->range.count;
}

/* Returns the subtasks between pieces[at - 1] and pieces[at] that nobody has. */
static struct lineup_range gap_before(const struct plan *plan, uint32_t at)
{
    uint32_t first = at > 0 ? end_of(&plan->pieces[at - 1]) : 0;
    uint32_t end = at < plan->count ? plan->pieces[at].range.first : plan->subtask_count;
    return (struct lineup_range){first, end - first};
}

/* A range that is being added needs a vector more than its cover for each level of the tree. */
static bool insert(struct plan *plan, uint32_t at, struct salvage_piece piece)
{
    struct sumtree_node nodes[SUMTREE_MAX_NODES];
    uint32_t *node_count = &plan->workers[piece.worker].node_count;
    *node_count += sumtree_cover(plan->subtask_count, piece.range.first, piece.range.count, nodes);
    if (++plan->workers[piece.worker].range_count > SALVAGE_MOST_RANGES ||
        *node_count + sumtree_root_level(plan->subtask_count) + 1 > SUMTREE_MAX_NODES)
        return false;
    memmove(plan->pieces + at + 1, plan->pieces + at, (plan->count++ - at) * sizeof piece);
    plan->pieces[at] = piece;
    return true;
}

/* Ranges overlap if a worker missed the plan before, in which others got its subtasks. */
static bool insert_held(struct plan *plan, uint32_t worker, struct lineup_range range)
{
    uint32_t at = plan->count;
    while (at > 0 && plan->pieces[at - 1].range.first > range.first)
        at--;
    struct lineup_range gap = gap_before(plan, at);
    return range.count > 0 && range.first >= gap.first &&
           (uint64_t)range.first + range.count <= (uint64_t)gap.first + gap.count &&
           insert(plan, at, (struct salvage_piece){range, worker, true});
}

/* Workers that hold nothing come first for the subtasks that cannot be shared out evenly. */
static bool set_quotas(struct plan *plan)
{
    uint32_t missing = 0;
    for (uint32_t at = 0; at <= plan->count; at++)
        missing += gap_before(plan, at).count;
    uint32_t extra = missing % plan->worker_count;
    for (int has_some = 0; has_some <= 1; has_some++)
        for (uint32_t i = 0; i < plan->worker_count; i++) {
            if ((plan->workers[i].range_count > 0) != has_some)
                continue;
            plan->workers[i].quota = missing / plan->worker_count + (extra > 0);
            extra -= extra > 0;
            if (!has_some && plan->workers[i].quota == 0)
                return false;
        }
    return true;
}

/* Gives the worker as much of the beginning of the gap as its quota allows. */
static bool fill(struct plan *plan, uint32_t at, uint32_t worker)
{
    struct lineup_range range = gap_before(plan, at);
    uint32_t *quota = &plan->workers[worker].quota;
    range.count = range.count < *quota ? range.count : *quota;
    *quota -= range.count;
    return range.count == 0 || insert(plan, at, (struct salvage_piece){range, worker, false});
}

/* A worker first goes on where it has stopped, since it may have loaded those subtasks' data. */
static bool fill_gaps(struct plan *plan)
{
    for (uint32_t at = 1; at <= plan->count; at++)
        if (plan->pieces[at - 1].is_held && !fill(plan, at, plan->pieces[at - 1].worker))
            return false;
    for (uint32_t at = 0, worker = 0; at <= plan->count; at++) {
        if (gap_before(plan, at).count == 0)
            continue;
        while (plan->workers[worker].quota == 0)
            worker++;
        if (!fill(plan, at, worker))
            return false;
    }
    return true;
}

uint32_t salvage_plan(const struct salvage_holding *holdings, uint32_t worker_count,
                      uint32_t subtask_count, struct salvage_piece *pieces)
{
    struct plan plan = {pieces, .subtask_count = subtask_count, .worker_count = worker_count};
    if (worker_count > SALVAGE_MOST_WORKERS)
        return 0;
    for (uint32_t worker = 0; worker < worker_count; worker++)
        for (uint32_t i = 0; i < holdings[worker].count; i++)
            if (i == SALVAGE_MOST_RANGES || !insert_held(&plan, worker, holdings[worker].ranges[i]))
                return 0;
    /* A single piece would be the root, which the exchange does not copy. */
    return plan.count > 0 && set_quotas(&plan) && fill_gaps(&plan) && plan.count > 1 ? plan.count
                                                                                     : 0;
}
