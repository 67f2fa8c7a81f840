/* read_only.h - sharded arrays that only step 0 writes, such as a training's data.
 *
 * The workers save them once, before step 0 counts, as a checkpoint of its own in RUN/read-only.
 * Copies and other checkpoints leave them out. A worker of a later lineup reads its part from
 * there, unless it holds that part already.
 *
 * These arrays take the last entries of ow->arrays, so array_count does not count them. */
#ifndef RUNTIME_READ_ONLY_H
#define RUNTIME_READ_ONLY_H

#include "runtime/member/handle.h"

/* Only read_only.c changes the fields, except `count`. */
struct read_only {
    uint32_t count;
    bool is_filled; /* the held parts are those of `rank` of `size`, as they are saved */
    int rank, size;
    uint64_t sums[ONWARD_MAX_ARRAYS]; /* of the held parts, by array */
    int64_t check_ns;                 /* when the parts are next compared with `sums` */
};

/* Returns the index of the first such array in ow->arrays, or ONWARD_MAX_ARRAYS. */
uint32_t read_only_first(const struct onward *ow);
bool read_only_any(const struct onward *ow);
uint64_t read_only_bytes(const struct onward *ow); /* of all workers' parts */
uint64_t read_only_signature(const struct onward *ow);

/* Allocates this worker's parts for a lineup that begins at `step`. Errors as for shards_lay_out.
 */
int read_only_lay_out(struct onward *ow, int rank, int size, int64_t step);
/* Reads those parts, unless step 0 is still to write them. Any error is ONWARD_ERR_INPUT, since no
 * other copy exists. */
int read_only_bring(struct onward *ow, int64_t step);
/* Saves the arrays after step 0, which is collective. After some later steps, it checks that they
 * are unchanged. Returns false if the step must not count. */
bool read_only_end_step(struct onward *ow);

#endif
