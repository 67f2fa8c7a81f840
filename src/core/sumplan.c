/* sumplan.c - see sumplan.h. Every worker computes the same plan, so no part of it is sent. */
#include "core/sumplan.h"

/* Slices are cut at whole cache lines, at least SLICE_BYTES apart: latency dominates the cost of a
 * smaller message. A short vector therefore has fewer slices than there are workers. */
enum { LINE_BYTES = 64, SLICE_BYTES = 16384 };

static size_t divide_up(size_t dividend, size_t divisor)
{
    return (dividend + divisor - 1) / divisor;
}

/* Splits so that the groups at the bottom of the tree are as large as the radix allows. Their ranks
 * are neighbours, which often share a host. */
uint32_t sumplan_subgroup_count(const struct sumplan *plan, struct lineup_range group)
{
    size_t count = group.count;
    while (count > plan->radix && !plan->pieces)
        count = divide_up(count, plan->radix);
    return (uint32_t)count;
}

struct lineup_range sumplan_subgroup(const struct sumplan *plan, struct lineup_range group,
                                     uint32_t index)
{
    uint32_t count = sumplan_subgroup_count(plan, group);
    struct lineup_range subgroup = lineup_split(group.count, count, index);
    subgroup.first += group.first;
    return subgroup;
}

uint32_t sumplan_groups(const struct sumplan *plan, uint32_t rank, struct lineup_range *groups)
{
    uint32_t rounds = 0;
    groups[0] = (struct lineup_range){0, plan->worker_count};
    while (groups[rounds].count > 1 || (plan->pieces && rounds == 0)) {
        struct lineup_range group = groups[rounds++];
        uint32_t count = sumplan_subgroup_count(plan, group);
        groups[rounds] =
            sumplan_subgroup(plan, group, lineup_owner(group.count, count, rank - group.first));
    }
    return rounds;
}

struct lineup_range sumplan_subtasks(const struct sumplan *plan, struct lineup_range group)
{
    if (plan->bounds) {
        const uint32_t *bounds = plan->bounds + group.first;
        return (struct lineup_range){bounds[0], bounds[group.count] - bounds[0]};
    }
    struct lineup_range first = lineup_split(plan->subtask_count, plan->worker_count, group.first);
    struct lineup_range last =
        lineup_split(plan->subtask_count, plan->worker_count, group.first + group.count - 1);
    return (struct lineup_range){first.first, last.first + last.count - first.first};
}

static size_t slice_length(const struct sumplan *plan, struct lineup_range group)
{
    size_t bytes = divide_up(plan->length * plan->element_bytes, group.count);
    bytes = bytes < SLICE_BYTES ? SLICE_BYTES : divide_up(bytes, LINE_BYTES) * LINE_BYTES;
    return bytes / plan->element_bytes;
}

struct sumplan_slice sumplan_slice(const struct sumplan *plan, struct lineup_range group,
                                   uint32_t rank)
{
    size_t length = slice_length(plan, group);
    size_t begin = length * (rank - group.first), end = begin + length;
    return (struct sumplan_slice){begin < plan->length ? begin : plan->length,
                                  end < plan->length ? end : plan->length};
}

uint32_t sumplan_owner(const struct sumplan *plan, struct lineup_range group, size_t element)
{
    return group.first + (uint32_t)(element / slice_length(plan, group));
}
