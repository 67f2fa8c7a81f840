/* product_avx512.h - a matrix product for AVX-512 that rounds as OpenBLAS's sgemm does there.
 *
 * A subtask's matrices fit the cache, so sgemm loses up to a fifth of its time by copying both
 * factors and by clearing the result. This kernel reads the factors in place. */
#ifndef TRAIN_PRODUCT_AVX512_H
#define TRAIN_PRODUCT_AVX512_H

#include "product_shape.h"

/* Returns whether this processor runs the kernel, and the kernel takes this shape. */
bool product_avx512_fits(const struct product_shape *shape);

/* Overwrites the result of a product that fits, and has one part. */
void product_avx512(const struct product *product);

#endif
