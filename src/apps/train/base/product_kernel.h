/* product_kernel.h - cuts a matrix product into sgemm's blocks, and hands them to the
 * kernel for AVX2 (product_avx2.c). It rounds as the sgemm that OpenBLAS has for Zen.
 *
 * sgemm copies both factors and clears the result. Here only the right factor is copied, and that
 * copy can serve several products. */
#ifndef TRAIN_PRODUCT_KERNEL_H
#define TRAIN_PRODUCT_KERNEL_H

#include <stdbool.h>

#include "apps/train/base/product_shape.h"

/* A block of sgemm has at most this many terms and columns. */
enum { PRODUCT_BLOCK_TERMS = 320, PRODUCT_BLOCK_COLUMNS = 320 };
enum { PRODUCT_SCRATCH_FLOATS = PRODUCT_BLOCK_TERMS * PRODUCT_BLOCK_COLUMNS };

/* A vector holds this many floats. A strip is as many columns of a block. */
enum { PRODUCT_LANES = 8 };

/* Some terms and some columns of a product, for all of its rows. */
struct product_block {
    size_t terms, strips;
    size_t parts; /* The terms are that many equal runs, whose sums are added pairwise. */
    size_t part_terms;
    const float *left;
    size_t row_stride, term_stride; /* of the left factor */
    const float *right;             /* [strips, terms, PRODUCT_LANES] */
    float *result;
    size_t result_stride;
    bool adds;        /* The result already holds the sums of earlier terms. */
    bool is_leftmost; /* The block begins with the first column. */
};

/* Returns whether this processor runs the kernel, and the kernel takes this shape. */
bool product_kernel_fits(const struct product_shape *shape);

/* Multiplies the block with `count` left factors of `rows` rows, one behind the other. */
void product_kernel_multiply(struct product_block block, size_t rows, size_t count);

/* Says what happens to the memory for the copy of the right factor. */
enum right_copy {
    RIGHT_COPY_BLOCKS, /* Each block overwrites the last, in PRODUCT_SCRATCH_FLOATS floats. */
    RIGHT_COPY_WHOLE,  /* The whole factor is copied, to terms * columns floats. */
    RIGHT_COPY_KEPT    /* The memory still holds a whole copy, and is only read. */
};

/* Overwrites the result of a product that fits the kernel. A sum of several parts needs
 * RIGHT_COPY_BLOCKS, and at most PRODUCT_BLOCK_TERMS terms in all parts together. */
void product_kernel_run(const struct product *product, float *copy, enum right_copy kind);

#endif
