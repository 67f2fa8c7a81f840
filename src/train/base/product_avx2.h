/* product_avx2.h - a matrix product for AVX2 that rounds as OpenBLAS's sgemm does on Zen.
 *
 * sgemm copies both factors and clears the result. This kernel copies only the right factor. */
#ifndef TRAIN_PRODUCT_AVX2_H
#define TRAIN_PRODUCT_AVX2_H

#include "product_shape.h"

enum { PRODUCT_AVX2_SCRATCH_FLOATS = PRODUCT_BLOCK_LENGTH * PRODUCT_BLOCK_LENGTH };

/* Says what the kernel does with the memory that it gets for its copy of the right factor. */
enum right_copy {
    RIGHT_COPY_BLOCKS, /* Each block overwrites the last, in PRODUCT_AVX2_SCRATCH_FLOATS floats. */
    RIGHT_COPY_WHOLE,  /* The whole factor is copied, to terms * columns floats. */
    RIGHT_COPY_KEPT    /* The memory still holds a whole copy, and is only read. */
};

/* Returns whether this processor runs the kernel, and the kernel takes this shape. */
bool product_avx2_fits(const struct product_shape *shape);

/* Overwrites the result of a product that fits. A sum of several parts needs
 * RIGHT_COPY_BLOCKS, and at most PRODUCT_BLOCK_LENGTH terms in all parts together. */
void product_avx2(const struct product *product, float *copy, enum right_copy kind);

#endif
