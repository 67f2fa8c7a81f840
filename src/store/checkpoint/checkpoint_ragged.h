/* checkpoint_ragged.h - sharded arrays of one dimension whose parts have lengths that only their
 * workers know. Each worker stores its part as if that were the whole array. The master joins the
 * parts in the order of the ranks, and is then like any other. */
#ifndef STORE_CHECKPOINT_RAGGED_H
#define STORE_CHECKPOINT_RAGGED_H

#include "store/checkpoint/checkpoint.h"

/* Gives each ragged array its whole length, and its slabs their places. The slabs are ordered by
 * shard. */
void checkpoint_join_ragged(struct checkpoint_array *arrays, uint32_t array_count,
                            struct checkpoint_slab *slabs, uint32_t slab_count);

/* Finds the length of the checkpoint's only array, and the part of worker `rank` of `size`. Returns
 * ONWARD_ERR_INPUT if the checkpoint has other arrays or another number of shards. */
int checkpoint_find_ragged(const char *run, int64_t step, uint32_t rank, uint32_t size,
                           uint64_t *length, struct onward_slab *slab, struct error *error);

#endif
