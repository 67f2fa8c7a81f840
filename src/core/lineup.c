/* lineup.c - which worker does which subtasks.
 *
 * n subtasks over `size` workers: every worker gets n / size, and the first n % size workers one
 * more. Both directions are closed formulas, so nothing has to be stored or sent. */
#include "core/lineup.h"

#include <assert.h>

struct lineup_range lineup_split(uint32_t subtask_count, uint32_t size, uint32_t rank)
{
    assert(size >= 1 && rank < size);
    uint32_t base = subtask_count / size, larger = subtask_count % size;
    struct lineup_range range = {
        .first = rank * base + (rank < larger ? rank : larger),
        .count = base + (rank < larger),
    };
    return range;
}

uint32_t lineup_owner(uint32_t subtask_count, uint32_t size, uint32_t subtask)
{
    assert(size >= 1 && subtask < subtask_count);
    uint32_t base = subtask_count / size, larger = subtask_count % size;
    uint64_t in_larger = (uint64_t)larger * ((uint64_t)base + 1);
    if (subtask < in_larger)
        return (uint32_t)(subtask / ((uint64_t)base + 1));
    return larger + (uint32_t)((subtask - in_larger) / base);
}

void lineup_sizes_add(struct lineup_sizes *sizes, uint32_t size)
{
    sizes->bits[(size - 1) / 64] |= (uint64_t)1 << (size - 1) % 64;
}

void lineup_sizes_join(struct lineup_sizes *sizes, const struct lineup_sizes *more)
{
    for (uint32_t i = 0; i < LINEUP_MOST_LISTED / 64; i++)
        sizes->bits[i] |= more->bits[i];
}

uint32_t lineup_preferred_size(const struct lineup_sizes *avoided, uint32_t least, uint32_t size)
{
    for (uint32_t fewer = size; avoided && fewer >= least && size <= LINEUP_MOST_LISTED; fewer--)
        if (!(avoided->bits[(fewer - 1) / 64] >> (fewer - 1) % 64 & 1))
            return fewer;
    return size;
}
