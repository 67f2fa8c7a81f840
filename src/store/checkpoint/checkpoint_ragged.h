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

/* A checkpoint whose only array is ragged. The master is read once, for any number of parts. */
struct checkpoint_ragged;

/* `run` is borrowed. Returns ONWARD_ERR_INPUT if the checkpoint has other arrays, or not `size`
 * shards. Close *stored after an error too. */
int checkpoint_open_ragged(const char *run, int64_t step, const struct checkpoint_array *array,
                           uint32_t size, struct checkpoint_ragged **stored, struct error *error);
void checkpoint_close_ragged(struct checkpoint_ragged *stored);
uint64_t checkpoint_ragged_length(const struct checkpoint_ragged *stored, uint32_t rank);
/* Reads the first `length` bytes of a rank's part. */
int checkpoint_read_ragged(const struct checkpoint_ragged *stored, uint32_t rank, void *data,
                           uint64_t length, struct error *error);

#endif
