/* product_avx512.h - a matrix product for AVX-512 that rounds as OpenBLAS's sgemm does there.
 *
 * A subtask's matrices fit the cache, so sgemm loses up to a fifth of its time by copying both
 * factors and by clearing the result. This kernel reads the factors in place. */
#ifndef TRAIN_PRODUCT_AVX512_H
#define TRAIN_PRODUCT_AVX512_H

#include <stdbool.h>
#include <stddef.h>

enum transposed { TRANSPOSED_NONE, TRANSPOSED_LEFT, TRANSPOSED_RIGHT };

/* Each element of the result is a sum of `terms` products. */
struct product_shape {
    size_t rows, columns, terms;
    enum transposed transposed;
};

/* Describes result = left * right. All matrices are row-major, without gaps between rows. */
struct product {
    struct product_shape shape;
    const float *left;  /* [rows, terms], or [terms, rows] if transposed */
    const float *right; /* [terms, columns], or [columns, terms] if transposed */
    float *result;      /* [rows, columns] */
};

/* Returns whether this processor runs the kernel, and the kernel takes this shape. */
bool product_avx512_fits(const struct product_shape *shape);

/* Overwrites the result of a product that fits. */
void product_avx512(const struct product *product);

#endif
