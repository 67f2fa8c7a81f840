/* sumplan.h - which worker adds which part of the vector in each round of a sum.
 * See doc/developers/sum.md.
 *
 * The workers form a tree of groups, each a range of ranks. In a group's round its workers cut the
 * vector into slices, and each adds one slice of the partial sums of all subgroups. */
#ifndef CORE_SUMPLAN_H
#define CORE_SUMPLAN_H

#include <stddef.h>
#include <stdint.h>

#include "core/salvage.h"

/* The most rounds of a sum. Each level of the tree at least halves a group (rounding up), so 32
 * levels are enough for any uint32_t number of workers. */
enum { SUMPLAN_MAX_ROUNDS = 32 };

struct sumplan {
    size_t length, element_bytes; /* of the vector */
    uint32_t subtask_count, worker_count;
    uint32_t radix; /* the largest number of subgroups of one group, at least 2 */
    /* Worker i has the subtasks from bounds[i] to before bounds[i + 1]. NULL: by lineup_split. */
    const uint32_t *bounds;
    /* If there are pieces, they tell who has which subtasks, and all workers form one group. */
    const struct salvage_piece *pieces;
    uint32_t piece_count;
};

/* The elements [begin, end) of the vector; may be empty. */
struct sumplan_slice {
    size_t begin, end;
};

/* These return the number of subgroups, and one subgroup. The group needs two workers, or pieces.
 */
uint32_t sumplan_subgroup_count(const struct sumplan *plan, struct lineup_range group);
struct lineup_range sumplan_subgroup(const struct sumplan *plan, struct lineup_range group,
                                     uint32_t index);

/* Lists the groups of a worker: all workers first, the worker alone last. groups has room for
 * SUMPLAN_MAX_ROUNDS + 1. Returns the number of rounds, which is the index of the last group. */
uint32_t sumplan_groups(const struct sumplan *plan, uint32_t rank, struct lineup_range *groups);

/* The subtasks of all workers of the group. */
struct lineup_range sumplan_subtasks(const struct sumplan *plan, struct lineup_range group);

/* The slice that the worker adds in the group's round. A short vector leaves most of them empty. */
struct sumplan_slice sumplan_slice(const struct sumplan *plan, struct lineup_range group,
                                   uint32_t rank);
/* The worker of the group whose slice has this element. */
uint32_t sumplan_owner(const struct sumplan *plan, struct lineup_range group, size_t element);

#endif
