/* checkpoint_ragged.c - see checkpoint_ragged.h. */
#include "store/checkpoint/checkpoint_ragged.h"

#include "store/checkpoint/checkpoint_master.h"
#include "store/checkpoint/checkpoint_part.h"
#include "store/io/h5.h"

void checkpoint_join_ragged(struct checkpoint_array *arrays, uint32_t array_count,
                            struct checkpoint_slab *slabs, uint32_t slab_count)
{
    for (uint32_t i = 0; i < array_count; i++)
        if (arrays[i].is_ragged)
            arrays[i].dims[0] = 0;
    for (uint32_t i = 0; i < slab_count; i++) {
        if (slabs[i].array >= array_count || !arrays[slabs[i].array].is_ragged)
            continue;
        uint64_t *length = &arrays[slabs[i].array].dims[0];
        slabs[i].slab.start[0] = *length;
        *length += slabs[i].slab.count[0] * slabs[i].slab.block[0];
    }
}

int checkpoint_find_ragged(const char *run, int64_t step, uint32_t rank, uint32_t size,
                           uint64_t *length, struct onward_slab *slab, struct error *error)
{
    H5_QUIET;
    struct checkpoint_master master;
    struct checkpoint_part part;
    int code = checkpoint_master_load(run, step, &master, error);
    if (code != ONWARD_OK)
        return code;
    if (master.array_count == 1 && master.shard_count == size &&
        checkpoint_part_of(&master, 0, rank, 0, &part)) {
        *length = master.arrays[0].dims[0];
        *slab = part.slab;
    } else {
        code = error_set(error, ONWARD_ERR_INPUT,
                         "the checkpoint of step %lld has %u arrays of %u ranks, expected 1 of %u",
                         (long long)step, master.array_count, master.shard_count, size);
    }
    checkpoint_master_clear(&master);
    return code;
}
