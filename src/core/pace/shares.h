/* shares.h - divides the subtasks among workers of different speeds. */
#ifndef CORE_SHARES_H
#define CORE_SHARES_H

#include "core/lineup.h"

/* A worker needs fixed_ns + count * each_ns for a step with `count` subtasks. each_ns is not 0. */
struct share_cost {
    double fixed_ns, each_ns;
};

/* Returns the time of the worker that is done last. */
double shares_time_ns(const struct share_cost *costs, const struct lineup_range *ranges,
                      uint32_t worker_count);

/* Writes the ranges for which shares_time_ns is least, in the order of the workers. Each worker
 * gets at least one subtask, so 1 <= worker_count <= subtask_count. */
void shares_divide(const struct share_cost *costs, uint32_t worker_count, uint32_t subtask_count,
                   struct lineup_range *ranges);

#endif
