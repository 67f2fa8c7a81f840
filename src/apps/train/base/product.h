/* product.h - the matrix products of a network, with the bits of sgemm.
 *
 * On Zen, a faster kernel (product_kernel.h) replaces sgemm for some shapes. Each shape is
 * first tried on random numbers with both. The kernel is used only if all bits agree, so a task
 * never depends on which of the two computed it. */
#ifndef TRAIN_PRODUCT_H
#define TRAIN_PRODUCT_H

#include <stdbool.h>

#include "apps/train/base/product_shape.h"

/* Holds the results of the trials, and copies of factors. One thread uses it at a time. */
struct multiplier;

/* A multiplier takes up to this much memory, which is one huge page. */
enum { MULTIPLIER_BYTES = 2 << 20 };

/* Returns NULL if out of memory. */
struct multiplier *multiplier_create(void);
void multiplier_destroy(struct multiplier *multiplier);

/* Returns whether the kernel computes this shape. The first call for a shape makes the trial. */
bool multiplier_uses_kernel(struct multiplier *multiplier, const struct product_shape *shape);

/* Returns the limit on `parts` for a product of this TRANSPOSED_LEFT shape. It is at least 1. */
size_t multiplier_most_parts(struct multiplier *multiplier, const struct product_shape *shape);

/* Overwrites product->result. */
void product_compute(struct multiplier *multiplier, const struct product *product);

/* As product_compute, for a right factor that all parts share, and that keeps its shape and its
 * values until the next multiplier_forget(). The multiplier may keep a copy of the factor until
 * then. */
void product_compute_constant(struct multiplier *multiplier, const struct product *product);
void multiplier_forget(struct multiplier *multiplier);

#endif
