/* shards.h - this worker's parts of the sharded arrays.
 *
 * A change of the lineup frees the held parts, and then builds the incoming parts. These become the
 * held parts once all members agree. */
#ifndef RUNTIME_SHARDS_H
#define RUNTIME_SHARDS_H

#include "runtime/member/handle.h"

/* One worker's part of a sharded array. */
struct array_part {
    uint32_t slab_count;
    struct onward_slab slabs[ONWARD_MAX_SLABS]; /* normalised, none of them empty */
    uint64_t elements;
    void *data;            /* zeros at first; NULL: nothing is to be held */
    uint64_t mapped_bytes; /* `data` maps a file of this size; 0: `data` is on the heap */
};

void shards_free_data(struct array_part *part);

bool shards_any(const struct onward *ow);

/* These save the initial values of replicated arrays, and copy them to the incoming buffers. A task
 * with sharded state needs the values to start again at step 0. */
int shards_keep_initial(struct onward *ow);
void shards_put_initial(struct onward *ow);

/* Allocates the incoming parts for this rank. Returns ERR_INPUT unless the parts of all ranks cover
 * each element exactly once. May also return ERR_MEMORY. */
int shards_lay_out(struct onward *ow, int rank, int size);
/* Asks the program's layout for the part of one rank. Allocates no data. */
int shards_ask(struct onward *ow, uint32_t index, int rank, int size, struct array_part *part);
uint64_t shards_incoming_elements(const struct onward *ow, uint32_t index);
/* Points `array` to the slabs and the buffer of the incoming part, ready for a read. */
void shards_want(const struct onward *ow, uint32_t index, struct checkpoint_array *array);
/* Replaces the held parts with the incoming parts. A member without a role then holds nothing.
 * shards_drop discards the incoming parts instead. */
void shards_commit(struct onward *ow);
void shards_drop(struct onward *ow);
/* These keep the held parts while the worker holds others, and make them the held ones again. */
void shards_set_aside(struct onward *ow);
void shards_take_back(struct onward *ow);
void shards_drop_aside(struct onward *ow);
/* Leaves the read-only arrays alone. */
void shards_free_held(struct onward *ow);
/* Frees one array's held part, and then allocates another. Errors as for shards_lay_out. */
int shards_replace(struct onward *ow, uint32_t index, int rank, int size);
void shards_release(struct onward *ow);

/* Returns the bytes of an array that this worker holds: its part, or all of a replicated array. */
uint64_t shards_held_bytes(const struct onward *ow, uint32_t index);
/* Returns the bytes of state in one copy of this worker's shard. */
uint64_t shards_copy_bytes(const struct onward *ow);

/* Lists the held slabs from number `first` on, as entries for checkpoint shard `rank`. Returns
 * their count. A count below SHARDS_ENTRIES_AT_ONCE marks the end. */
uint32_t shards_entries(const struct onward *ow, uint32_t rank, uint32_t first,
                        struct checkpoint_slab *entries);

#endif
