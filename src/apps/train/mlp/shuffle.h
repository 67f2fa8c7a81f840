/* shuffle.h - the order of the rows in one pass over the data, by single rows or by blocks.
 *
 * Blocks of consecutive rows are shuffled, and the result is cut into streams of equal length. The
 * order takes one row of each stream in turn. Neighbours in the order thus come from distant
 * places, and yet the disk reads whole blocks. Blocks of one row give a plain permutation. */
#ifndef TRAIN_SHUFFLE_H
#define TRAIN_SHUFFLE_H

#include "apps/train/base/random.h"

struct shuffle_plan {
    uint64_t seed, rows;
    uint64_t block_rows; /* 1 to rows */
    uint64_t stream_count;
};

struct shuffle {
    struct shuffle_plan plan;
    struct random_order blocks;
};

void shuffle_init(struct shuffle *shuffle, const struct shuffle_plan *plan, uint64_t pass);

/* Returns the row at `place`, which belongs to stream place % stream_count. */
uint64_t shuffle_at(const struct shuffle *shuffle, uint64_t place);

#endif
