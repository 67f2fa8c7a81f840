/* shuffle.c - see shuffle.h. */
#include "apps/train/mlp/shuffle.h"

#include "apps/train/base/dataset.h"

void shuffle_init(struct shuffle *shuffle, const struct shuffle_plan *plan, uint64_t pass)
{
    shuffle->plan = *plan;
    random_order_init(&shuffle->blocks, plan->seed, pass, plan->rows / plan->block_rows);
}

uint64_t shuffle_at(const struct shuffle *shuffle, uint64_t place)
{
    const struct shuffle_plan *plan = &shuffle->plan;
    if (plan->block_rows == 1)
        return random_order_at(&shuffle->blocks, place);
    uint64_t start, length;
    dataset_part(plan->rows, (uint32_t)plan->stream_count, (uint32_t)(place % plan->stream_count),
                 &start, &length);
    uint64_t position = start + place / plan->stream_count, index = position / plan->block_rows;
    if (index == shuffle->blocks.size) /* the rows behind the last whole block keep their place */
        return position;
    return random_order_at(&shuffle->blocks, index) * plan->block_rows +
           position % plan->block_rows;
}
