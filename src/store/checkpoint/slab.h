/* slab.h - arithmetic on hyperslabs, which select a part of a global array.
 *
 * A part is stored densely, in row-major order of its selected elements. The overlap of two parts
 * is a list of shared runs for each dimension. Memory use grows with the number of blocks per
 * dimension, not with the number of elements. */
#ifndef STORE_SLAB_H
#define STORE_SLAB_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "onward.h"

struct onward_slab slab_whole(int ndims, const uint64_t *dims);
/* Rows [first, first+count) of dimension 0. */
struct onward_slab slab_rows(int ndims, const uint64_t *dims, uint64_t first, uint64_t count);

/* Clips a slab to the array and makes it canonical: adjacent blocks merge, and an empty slab is all
 * zeros. Returns false if blocks overlap. All functions below need normalised slabs. */
bool slab_normalise(struct onward_slab *slab, int ndims, const uint64_t *dims);

/* These count a slab's elements along dimension d, and in total. */
uint64_t slab_extent(const struct onward_slab *slab, int d, const uint64_t *dims);
uint64_t slab_elements(const struct onward_slab *slab, int ndims, const uint64_t *dims);

/* A weight is an additive fingerprint of a slab's elements. If parts cover an array exactly once,
 * their weights add up to the array's weight. Any other parts almost certainly give another sum. */
uint64_t slab_weight(const struct onward_slab *slab, int ndims, const uint64_t *dims);
uint64_t slab_weight_sum(uint64_t a, uint64_t b);

/* Along one dimension, `length` shared elements start at index `from` in part a and at `to` in part
 * b. */
struct slab_run {
    uint64_t from, to, length;
};

struct slab_overlap {
    int ndims;         /* excludes trailing dimensions that both parts share entirely */
    uint64_t unit;     /* elements per index of the last dimension */
    uint64_t elements; /* the total number of shared elements */
    uint64_t from_size[ONWARD_MAX_DIMS]; /* the strides of part a, in elements */
    uint64_t to_size[ONWARD_MAX_DIMS];
    uint32_t run_count[ONWARD_MAX_DIMS];
    struct slab_run *runs[ONWARD_MAX_DIMS];
};

/* Computes the overlap of parts a and b. Call slab_overlap_clear even after ONWARD_ERR_MEMORY. */
int slab_meet(const struct onward_slab *a, const struct onward_slab *b, int ndims,
              const uint64_t *dims, struct slab_overlap *overlap, struct error *error);
void slab_overlap_clear(struct slab_overlap *overlap);

/* Visits the overlap's contiguous pieces in ascending order; `from` and `to` are element offsets in
 * parts a and b. Stops at the first error of `visit`, and returns it. */
typedef int slab_visit(void *context, uint64_t from, uint64_t to, uint64_t length);
int slab_walk(const struct slab_overlap *overlap, slab_visit *visit, void *context);

/* Halves a slab until its pieces have at most max_elements, and visits them in row-major order.
 * Stops at the first error of `visit`, and returns it. */
typedef int slab_piece_visit(void *context, const struct onward_slab *piece);
int slab_cut(const struct onward_slab *slab, int ndims, const uint64_t *dims, uint64_t max_elements,
             slab_piece_visit *visit, void *context);

/* The array's edge may cut a slab's last block short, which HDF5 cannot express. This splits a slab
 * into at most 2^ndims pieces without cut blocks, and returns their number. part_start receives
 * each piece's position in the dense part. */
enum { SLAB_MAX_PIECES = 1 << ONWARD_MAX_DIMS };
int slab_split(const struct onward_slab *slab, int ndims, const uint64_t *dims,
               struct onward_slab pieces[SLAB_MAX_PIECES],
               uint64_t part_start[SLAB_MAX_PIECES][ONWARD_MAX_DIMS]);

#endif
