/* checkpoint_master.h - reads the master file of a checkpoint. */
#ifndef STORE_CHECKPOINT_MASTER_H
#define STORE_CHECKPOINT_MASTER_H

#include "store/checkpoint/checkpoint.h"

/* A master, read and checked. */
struct checkpoint_master {
    struct checkpoint_id id;
    char time[40];
    struct checkpoint_metric metric;
    uint32_t shard_count;
    struct checkpoint_shard *shards; /* in order of rank */
    uint32_t array_count;
    struct checkpoint_array *arrays; /* in order of names, data NULL */
    uint32_t slab_count;
    struct checkpoint_slab *slabs; /* in order of array, shard, and within them as written */
};

/* Reads a master, checking its seal before HDF5 sees the file. Another format version gives
 * ONWARD_ERR_INPUT. On failure there is nothing to clear. */
int checkpoint_master_load(const char *run, int64_t step, struct checkpoint_master *master,
                           struct error *error);
void checkpoint_master_clear(struct checkpoint_master *master);

/* Does checkpoint_read with a master that is loaded already. */
int checkpoint_read_by_master(const char *run, const struct checkpoint_master *master,
                              const struct checkpoint_array *arrays, uint32_t array_count,
                              struct error *error);

#endif
