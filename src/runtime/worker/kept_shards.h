/* kept_shards.h - the shards of a program with onward_keep_shards, on their way to a checkpoint. */
#ifndef RUNTIME_KEPT_SHARDS_H
#define RUNTIME_KEPT_SHARDS_H

#include "core/shard_plan.h"
#include "runtime/state/kept.h"

/* The program may call onward_keep_shards before onward_keep has made a struct kept. */
struct kept_shards {
    onward_offer_shards *offer; /* NULL: this worker offers nothing */
    onward_write_shard *write;
    void *context;
    struct program_needs needs; /* of an MPI process; a resident program has them in its place */
    struct pages_file room;     /* the shards that this worker is saving, end to end */
    struct onward_slab slabs[1 + ONWARD_MAX_MIRRORS];
};

struct program_needs kept_needs(const struct onward *ow);
bool kept_has_shards(const struct onward *ow);

/* Collective over the team. Gathers the offers, and returns an error if they make no whole state.
 * ONWARD_ERR_LOST means that the lineup changes. */
int kept_shards_plan(struct onward *ow, struct shard_plan *plan, struct error *error);
/* Lets the program write this worker's shards. `array` is valid until kept_shards_free. */
int kept_shards_fill(struct onward *ow, const struct shard_plan *plan,
                     struct checkpoint_array *array, struct error *error);
void kept_shards_free(struct onward *ow);

#endif
