/* served.h - which worker saves which of a program's fixed ranks.
 *
 * In a job step one worker *serves* the ranks of its host. Each rank is still a shard of its own,
 * so the stored state does not depend on the hosts. In all other tasks worker r is rank r. */
#ifndef RUNTIME_SERVED_H
#define RUNTIME_SERVED_H

#include <stdint.h>

struct served_ranks {
    uint32_t rank_count;     /* 0: each worker is one rank */
    const uint32_t *workers; /* of each rank; borrowed */
};

/* Returns the number of ranks that a lineup of so many workers stands for. */
uint32_t served_total(const struct served_ranks *served, uint32_t worker_count);
/* Returns the worker of a rank, or -1 if the job step has no such rank. */
int32_t served_worker(const struct served_ranks *served, int64_t rank);
/* Returns the worker's lowest rank above `after`, or -1. */
int32_t served_next(const struct served_ranks *served, int32_t worker, int32_t after);
uint32_t served_count(const struct served_ranks *served, int32_t worker);

#endif
