/* checkpoint_ragged.c - see checkpoint_ragged.h. */
#include "store/checkpoint/checkpoint_ragged.h"

#include <stdlib.h>

#include "store/checkpoint/checkpoint_master.h"
#include "store/checkpoint/checkpoint_part.h"
#include "store/checkpoint/slab.h"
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

struct checkpoint_ragged {
    const char *run;
    struct checkpoint_master master;
    struct checkpoint_array array;
};

int checkpoint_open_ragged(const char *run, int64_t step, const struct checkpoint_array *array,
                           uint32_t size, struct checkpoint_ragged **stored, struct error *error)
{
    H5_QUIET;
    struct checkpoint_master master;
    struct checkpoint_part part;
    *stored = NULL;
    int code = checkpoint_master_load(run, step, &master, error);
    if (code != ONWARD_OK)
        return code;
    if (!(*stored = malloc(sizeof **stored))) {
        checkpoint_master_clear(&master);
        return error_set(error, ONWARD_ERR_MEMORY, "out of memory to read a checkpoint");
    }
    **stored = (struct checkpoint_ragged){run, master, *array};
    bool fits = master.array_count == 1 && master.shard_count == size;
    for (uint32_t rank = 0; fits && rank < size; rank++)
        fits = checkpoint_part_of(&master, 0, rank, 0, &part);
    if (!fits)
        return error_set(error, ONWARD_ERR_INPUT,
                         "the checkpoint of step %lld has %u arrays of %u ranks, expected 1 of %u",
                         (long long)step, master.array_count, master.shard_count, size);
    (*stored)->array.dims[0] = master.arrays[0].dims[0];
    return ONWARD_OK;
}

void checkpoint_close_ragged(struct checkpoint_ragged *stored)
{
    if (stored)
        checkpoint_master_clear(&stored->master);
    free(stored);
}

static struct onward_slab find_slab(const struct checkpoint_ragged *stored, uint32_t rank)
{
    struct checkpoint_part part = {0};
    checkpoint_part_of(&stored->master, 0, rank, 0,
                       &part); /* checkpoint_open_ragged has found it. */
    return part.slab;
}

uint64_t checkpoint_ragged_length(const struct checkpoint_ragged *stored, uint32_t rank)
{
    const struct onward_slab slab = find_slab(stored, rank);
    return slab_elements(&slab, 1, stored->array.dims);
}

int checkpoint_read_ragged(const struct checkpoint_ragged *stored, uint32_t rank, void *data,
                           uint64_t length, struct error *error)
{
    const struct onward_slab slab =
        slab_rows(1, stored->array.dims, find_slab(stored, rank).start[0], length);
    struct checkpoint_array array = stored->array;
    array.slabs = &slab;
    array.slab_count = 1;
    array.data = data;
    return checkpoint_read_by_master(stored->run, &stored->master, &array, 1, error);
}
