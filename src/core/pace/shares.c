/* shares.c - see shares.h. Bisects for the least time in which the workers do all subtasks. */
#include "core/pace/shares.h"

#include <assert.h>

enum { BISECTIONS = 60 };

double shares_time_ns(const struct share_cost *costs, const struct lineup_range *ranges,
                      uint32_t worker_count)
{
    double longest_ns = 0;
    for (uint32_t i = 0; i < worker_count; i++) {
        double own_ns = costs[i].fixed_ns + ranges[i].count * costs[i].each_ns;
        longest_ns = own_ns > longest_ns ? own_ns : longest_ns;
    }
    return longest_ns;
}

static uint32_t count_within(const struct share_cost *cost, double limit_ns, uint32_t most)
{
    double count = (limit_ns - cost->fixed_ns) / cost->each_ns;
    return count < 1 ? 1 : count < most ? (uint32_t)count : most;
}

static uint64_t total_within(const struct share_cost *costs, uint32_t worker_count, double limit_ns,
                             uint32_t most)
{
    uint64_t total = 0;
    for (uint32_t i = 0; i < worker_count; i++)
        total += count_within(&costs[i], limit_ns, most);
    return total;
}

void shares_divide(const struct share_cost *costs, uint32_t worker_count, uint32_t subtask_count,
                   struct lineup_range *ranges)
{
    assert(worker_count >= 1 && worker_count <= subtask_count);
    double short_ns = 0, enough_ns = costs[0].fixed_ns + (subtask_count + 1.0) * costs[0].each_ns;
    for (int i = 0; i < BISECTIONS; i++) {
        double middle_ns = (short_ns + enough_ns) / 2;
        if (total_within(costs, worker_count, middle_ns, subtask_count) >= subtask_count)
            enough_ns = middle_ns;
        else
            short_ns = middle_ns;
    }
    /* Several workers may reach their next subtask at the same time. The first ones get it. */
    uint64_t left = subtask_count - total_within(costs, worker_count, short_ns, subtask_count);
    for (uint32_t i = 0, first = 0; i < worker_count; first += ranges[i++].count) {
        uint32_t count = count_within(&costs[i], short_ns, subtask_count);
        uint64_t more = count_within(&costs[i], enough_ns, subtask_count) - count;
        more = more < left ? more : left;
        left -= more;
        ranges[i] = (struct lineup_range){first, count + (uint32_t)more};
    }
}
