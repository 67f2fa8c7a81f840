/* gram_kernel.h - adds samples to the lower triangle of Z'Z, with the bits of OpenBLAS.
 *
 * dgemm copies both factors in each call, and a worker needs many calls for its blocks. This kernel
 * copies the samples once, and uses that copy as both factors for all blocks. */
#ifndef TRAIN_GRAM_KERNEL_H
#define TRAIN_GRAM_KERNEL_H

#include "apps/train/ridge/blocks.h"

struct gram_kernel;

/* Returns NULL where BLAS must do the work. That is so on other processors than AMD's with AVX2,
 * if BLAS has several threads, if a trial gives other bits than dsyrk, and if memory is short. */
struct gram_kernel *gram_kernel_create(uint64_t terms);
void gram_kernel_destroy(struct gram_kernel *kernel);

/* Adds BLAS_ZEN_DGEMM_DEPTH samples, which are the rows of z and lie `stride` apart.
 * `gram` holds all rows of the given columns, column-major. columns->block must be a multiple of 4.
 * Elements above the diagonal keep their values. */
void gram_kernel_add(struct gram_kernel *kernel, const double *z, uint64_t stride,
                     const struct blocks *columns, double *gram);

#endif
