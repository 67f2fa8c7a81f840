/* shard_plan.c - see shard_plan.h. */
#include "core/shard_plan.h"

#include <stdlib.h>

enum { NOBODY = -1 };

static bool is_valid(const struct onward_offer *offer)
{
    if (offer->count > SHARD_PLAN_MAX_SHARDS || offer->shard_bytes == 0 ||
        offer->shard_bytes > INT64_MAX / SHARD_PLAN_MAX_SHARDS || offer->own < NOBODY ||
        offer->own >= (int32_t)offer->count || offer->mirror_count > ONWARD_MAX_MIRRORS)
        return false;
    for (uint32_t i = 0; i < offer->mirror_count; i++)
        if (offer->mirrored[i] >= offer->count)
            return false;
    return true;
}

static struct shard_plan find_shape(const struct onward_offer *offers, uint32_t worker_count)
{
    struct shard_plan plan = {.verdict = SHARDS_WHOLE};
    for (uint32_t rank = 0; rank < worker_count; rank++) {
        const struct onward_offer *offer = &offers[rank];
        if (offer->count == 0)
            continue;
        if (!is_valid(offer))
            return (struct shard_plan){.verdict = SHARDS_INVALID, .fault = rank};
        if (plan.count > 0 &&
            (offer->count != plan.count || offer->shard_bytes != plan.shard_bytes))
            return (struct shard_plan){.verdict = SHARDS_DIFFER, .fault = rank};
        plan.count = offer->count;
        plan.shard_bytes = offer->shard_bytes;
    }
    return plan;
}

static int32_t find_mirror(const struct onward_offer *offers, const int32_t *loads,
                           uint32_t worker_count, uint32_t shard)
{
    int32_t best = NOBODY;
    for (uint32_t rank = 0; rank < worker_count; rank++)
        for (uint32_t i = 0; offers[rank].count > 0 && i < offers[rank].mirror_count; i++)
            if (offers[rank].mirrored[i] == shard && (best == NOBODY || loads[rank] < loads[best]))
                best = (int32_t)rank;
    return best;
}

struct shard_plan shard_plan_make(const struct onward_offer *offers, uint32_t worker_count,
                                  uint32_t rank)
{
    struct shard_plan plan = find_shape(offers, worker_count);
    if (plan.count == 0)
        return plan;
    int32_t *writers = calloc((size_t)plan.count + worker_count, sizeof *writers);
    if (!writers)
        return (struct shard_plan){.verdict = SHARDS_NO_MEMORY};
    int32_t *loads = writers + plan.count;
    for (uint32_t shard = 0; shard < plan.count; shard++)
        writers[shard] = NOBODY;
    for (uint32_t i = 0; i < worker_count; i++)
        if (offers[i].count > 0 && offers[i].own != NOBODY && writers[offers[i].own] == NOBODY) {
            writers[offers[i].own] = (int32_t)i;
            loads[i]++;
        }
    for (uint32_t shard = 0; shard < plan.count && plan.verdict == SHARDS_WHOLE; shard++) {
        int32_t writer = writers[shard];
        if (writer == NOBODY &&
            (writer = find_mirror(offers, loads, worker_count, shard)) != NOBODY)
            loads[writer]++;
        if (writer == NOBODY)
            plan = (struct shard_plan){SHARDS_MISSING, .fault = shard, .count = plan.count};
        else if (writer == (int32_t)rank)
            plan.written[plan.written_count++] = shard;
    }
    free(writers);
    return plan;
}
