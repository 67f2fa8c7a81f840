/* shard_plan.h - decides which worker writes which shard of a program with onward_keep_shards.
 * Every worker has the offers of all, and so comes to the same plan. */
#ifndef CORE_SHARD_PLAN_H
#define CORE_SHARD_PLAN_H

#include "onward_keep.h"

enum { SHARD_PLAN_MAX_SHARDS = 65536 };

enum shard_verdict {
    SHARDS_WHOLE,   /* each shard has a writer; `count` may be 0 */
    SHARDS_INVALID, /* the offer of worker `fault` is out of range */
    SHARDS_DIFFER,  /* worker `fault` offers another count or size than a worker before it */
    SHARDS_MISSING, /* nobody offers shard `fault` */
    SHARDS_NO_MEMORY
};

struct shard_plan {
    enum shard_verdict verdict;
    uint32_t fault;
    uint32_t count;
    uint64_t shard_bytes;
    uint32_t written_count;
    uint32_t written[1 + ONWARD_MAX_MIRRORS]; /* the shards of this worker, in ascending order */
};

/* A shard goes to its owner. Without an owner it goes to the least busy worker with a mirror. */
struct shard_plan shard_plan_make(const struct onward_offer *offers, uint32_t worker_count,
                                  uint32_t rank);

#endif
