/* sum_helper.h - a second thread for the checksums of blocks that lie in memory.
 *
 * The writer checksums blocks from the first onward; the helper works back from the last, until the
 * two meet. With an idle core the helper does most of the work. Without one the writer checksums
 * each block while it is in the cache. */
#ifndef STORE_SUM_HELPER_H
#define STORE_SUM_HELPER_H

#include <stdbool.h>
#include <stdint.h>

#include "store/io/summed_file.h"

struct sum_helper;

/* Starts the helper on block_count blocks of SUMMED_BLOCK_BYTES; `sums` has an entry for each. Both
 * arrays are borrowed until sum_helper_end. Returns NULL if there are few blocks, only one core, or
 * no resources. */
struct sum_helper *sum_helper_begin(const void *bytes, uint64_t block_count, block_sum *sums);
/* Claims a block for the writer; blocks must be claimed in ascending order. Returns false if the
 * helper has taken this block, and so all later ones. */
bool sum_helper_leaves(struct sum_helper *helper, uint64_t block);
/* Waits for the helper to finish, and frees it. NULL is allowed. */
void sum_helper_end(struct sum_helper *helper);

#endif
