/* product_avx2.h - a matrix product for AVX2 that rounds as OpenBLAS's sgemm does on Zen.
 *
 * sgemm copies both factors and clears the result. This kernel copies only the right factor. */
#ifndef TRAIN_PRODUCT_AVX2_H
#define TRAIN_PRODUCT_AVX2_H

#include "product_shape.h"

enum { PRODUCT_AVX2_SCRATCH_FLOATS = PRODUCT_BLOCK_LENGTH * PRODUCT_BLOCK_LENGTH };

/* Returns whether this processor runs the kernel, and the kernel takes this shape. */
bool product_avx2_fits(const struct product_shape *shape);

/* Overwrites the result of a product that fits, and the scratch memory. */
void product_avx2(const struct product *product, float *scratch);

#endif
