/* lineup.h - which worker does which subtasks. */
#ifndef CORE_LINEUP_H
#define CORE_LINEUP_H

#include <stdint.h>

/* A contiguous range of subtasks: first .. first+count-1. */
struct lineup_range {
    uint32_t first, count;
};

/* The range of worker `rank` of `size` (size >= 1, 0 <= rank < size): contiguous, in order of rank,
 * balanced to within one subtask, the larger ranges first. Workers beyond subtask_count get 0. */
struct lineup_range lineup_split(uint32_t subtask_count, uint32_t size, uint32_t rank);

/* The worker that has `subtask` under lineup_split. */
uint32_t lineup_owner(uint32_t subtask_count, uint32_t size, uint32_t subtask);

/* A set of numbers of workers, from 1 to LINEUP_MOST_LISTED. */
enum { LINEUP_MOST_LISTED = 4096 };
struct lineup_sizes {
    uint64_t bits[LINEUP_MOST_LISTED / 64];
};
void lineup_sizes_add(struct lineup_sizes *sizes, uint32_t size);
void lineup_sizes_join(struct lineup_sizes *sizes, const struct lineup_sizes *more);
/* Returns the largest number from `least` to `size` that is not avoided, or else `size`. `avoided`
 * may be NULL, and `least` is at least 1. */
uint32_t lineup_preferred_size(const struct lineup_sizes *avoided, uint32_t least, uint32_t size);

#endif
