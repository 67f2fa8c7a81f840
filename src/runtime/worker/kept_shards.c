/* kept_shards.c - see kept_shards.h. */
#include "runtime/worker/kept_shards.h"

#include <stdlib.h>

#include "runtime/member/marks.h"
#include "runtime/worker/worker.h"
#include "store/checkpoint/slab.h"

int onward_keep_shards(struct onward *ow, onward_offer_shards *offer, onward_write_shard *write,
                       void *context)
{
    struct kept_shards *shards = &ow->worker->shards;
    if (!offer || !write)
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT, "onward_keep_shards: a callback is NULL");
    shards->offer = offer;
    shards->write = write;
    shards->context = context;
    shards->needs.has_shards = true;
    return ONWARD_OK;
}

int onward_need_workers(struct onward *ow, int count)
{
    if (count < 1)
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT,
                         "onward_need_workers: expected at least 1, got %d", count);
    ow->worker->shards.needs.least_workers = (uint32_t)count;
    return ONWARD_OK;
}

struct program_needs kept_needs(const struct onward *ow)
{
    struct program_needs needs = ow->worker->shards.needs;
    needs.has_shards = kept_has_shards(ow);
    if (ow->kept && ow->kept->place->least_workers > 0)
        needs.least_workers = (uint32_t)ow->kept->place->least_workers;
    return needs;
}

bool kept_has_shards(const struct onward *ow)
{
    return ow->kept && (ow->worker->shards.needs.has_shards || ow->kept->place->has_shards);
}

/* A failed callback makes an offer that is out of range. */
static void ask_offer(struct onward *ow, struct onward_offer *offer)
{
    const struct kept_shards *shards = &ow->worker->shards;
    offer->own = -1;
    mark_place(ow, BEAT_STEP);
    if (shards->offer && !shards->offer(shards->context, offer))
        offer->count = UINT32_MAX;
    mark_place(ow, BEAT_INSIDE);
}

static int explain(const struct shard_plan *plan, struct error *error)
{
    switch (plan->verdict) {
    case SHARDS_WHOLE:
        return ONWARD_OK;
    case SHARDS_INVALID:
        return error_set(error, ONWARD_ERR_GAVE_UP,
                         "worker %u could not offer its shards; expected shards below their "
                         "count, of at least one byte",
                         plan->fault);
    case SHARDS_DIFFER:
        return error_set(error, ONWARD_ERR_GAVE_UP,
                         "worker %u offers another count or size of shards than the others",
                         plan->fault);
    case SHARDS_MISSING:
        return error_set(error, ONWARD_ERR_GAVE_UP,
                         "no worker has shard %u of %u; the older checkpoints stay", plan->fault,
                         plan->count);
    default:
        return error_set(error, ONWARD_ERR_MEMORY, "no memory to share out the shards");
    }
}

int kept_shards_plan(struct onward *ow, struct shard_plan *plan, struct error *error)
{
    uint32_t count = (uint32_t)ow->role.size;
    struct onward_offer *offers = calloc(count, sizeof *offers);
    if (!offers) {
        onward_give_up(ow, ONWARD_ERR_MEMORY, "no memory for the offers of shards");
        return ONWARD_ERR_LOST;
    }
    ask_offer(ow, &offers[ow->role.rank]);
    bool has_all = sums_collect(ow, offers, count * sizeof *offers, false);
    if (has_all)
        *plan = shard_plan_make(offers, count, (uint32_t)ow->role.rank);
    free(offers);
    if (!has_all)
        return ONWARD_ERR_LOST;
    /* A newcomer to a finished task passes on a state that may refer to shards. */
    if (plan->verdict == SHARDS_WHOLE && plan->count == 0 && ow->role.rank == 0 &&
        ow->kept->arrival.file.base)
        return error_set(error, ONWARD_ERR_GAVE_UP,
                         "no worker has a shard; the older checkpoints stay");
    return explain(plan, error);
}

int kept_shards_fill(struct onward *ow, const struct shard_plan *plan,
                     struct checkpoint_array *array, struct error *error)
{
    struct kept_shards *shards = &ow->worker->shards;
    uint64_t bytes = plan->written_count * plan->shard_bytes;
    if (bytes > 0 && !pages_file_create(&shards->room, bytes))
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the %llu bytes of %u shards",
                         (unsigned long long)bytes, plan->written_count);
    *array = kept_describe_shards(plan->count, plan->shard_bytes);
    array->data = shards->room.base;
    array->is_lent = true;
    array->slabs = shards->slabs;
    array->slab_count = plan->written_count;
    for (uint32_t i = 0; i < plan->written_count; i++) {
        shards->slabs[i] = slab_rows(array->ndims, array->dims, plan->written[i], 1);
        slab_normalise(&shards->slabs[i], array->ndims, array->dims);
        mark_place(ow, BEAT_STEP);
        bool is_written = shards->write(shards->context, plan->written[i],
                                        (char *)shards->room.base + i * plan->shard_bytes);
        mark_place(ow, BEAT_INSIDE);
        if (!is_written)
            return error_set(error, ONWARD_ERR_GAVE_UP, "the program could not write shard %u",
                             plan->written[i]);
    }
    return ONWARD_OK;
}

void kept_shards_free(struct onward *ow)
{
    pages_file_close(&ow->worker->shards.room);
}
