/* listed_copy.h - a copy of the state, as a keeper and the launcher name it in a flush. */
#ifndef HOST_LISTED_COPY_H
#define HOST_LISTED_COPY_H

#include <jansson.h>

#include "store/copies/saved.h"

struct listed_copy {
    struct copy_id id;
    int64_t digest; /* see flush_found */
};

static inline json_t *listed_copy_encode(const struct listed_copy *copy)
{
    const struct copy_id *id = &copy->id;
    return json_pack("[I, I, I, i, i, b, I]", (json_int_t)id->incarnation, (json_int_t)id->epoch,
                     (json_int_t)id->step, (int)id->shard, (int)id->shard_count,
                     (int)id->is_partner, (json_int_t)copy->digest);
}

static inline bool listed_copy_decode(json_t *list, struct listed_copy *copy)
{
    json_int_t incarnation, epoch, step, digest;
    int shard, shard_count, is_partner;
    if (json_unpack(list, "[I, I, I, i, i, b, I]", &incarnation, &epoch, &step, &shard,
                    &shard_count, &is_partner, &digest) != 0 ||
        shard < 0 || shard >= shard_count || shard_count > SAVED_MAX_SHARDS)
        return false;
    *copy = (struct listed_copy){
        {incarnation, epoch, step, (uint32_t)shard, (uint32_t)shard_count, (uint32_t)is_partner, 0},
        digest};
    return true;
}

#endif
