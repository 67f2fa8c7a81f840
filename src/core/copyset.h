/* copyset.h - finds the newest state that can be assembled from copies of shards.
 *
 * A state is whole if every shard of one (incarnation, epoch, step) has a copy. Shards of different
 * epochs never mix, because their layouts differ. States are ranked by incarnation, then step, then
 * epoch. */
#ifndef CORE_COPYSET_H
#define CORE_COPYSET_H

#include <stdbool.h>
#include <stdint.h>

struct copyset_entry {
    int64_t incarnation, epoch, step;
    uint32_t shard, shard_count;
    uint32_t holder; /* the caller's number for the holder of this copy */
};

/* Reorders the entries, and returns whether a whole state of min_incarnation or later exists. The
 * newest such state then starts at entries[*first], with one entry per shard in order. Of several
 * holders of a shard, the lowest number is chosen. The state's other copies follow. */
bool copyset_choose(struct copyset_entry *entries, uint32_t count, int64_t min_incarnation,
                    uint32_t *first);
bool copyset_is_same_state(const struct copyset_entry *a, const struct copyset_entry *b);

#endif
