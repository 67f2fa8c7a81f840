/* checkpoint_frozen.h - reads the frozen weights that all checkpoints of a Python program share.
 *
 * RUN/ckpt/frozen/NAME has the bytes of one tensor, and then their CRC-32. The program writes these
 * files (python/onward/_values/frozen_file.py), and no pruning removes them. */
#ifndef STORE_CHECKPOINT_FROZEN_H
#define STORE_CHECKPOINT_FROZEN_H

#include "store/checkpoint/checkpoint.h"

/* Gets one piece after the other, and its offset. Any result but ONWARD_OK ends the reading. */
typedef int frozen_take(void *context, const void *piece, size_t bytes, uint64_t at);
/* Reads a file that has to have `bytes`. `take` may be NULL. Damage gives ONWARD_ERR_CORRUPT, but
 * only behind the last piece. */
int frozen_read(const char *run, const char *name, uint64_t bytes, frozen_take *take, void *context,
                struct error *error);
/* Verifies all files that a checkpoint names. */
int frozen_verify(const char *run, int64_t step, struct error *error);

/* As checkpoint_describe and checkpoint_read, with one more array kept.frozen/NAME for each file.
 */
int frozen_describe_all(const char *run, int64_t step, struct checkpoint_array **arrays,
                        uint32_t *count, struct error *error);
int frozen_read_all(const char *run, int64_t step, const struct checkpoint_array *arrays,
                    uint32_t count, struct error *error);

#endif
