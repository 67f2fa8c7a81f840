/* pairwise.h - adds a few vectors in the order of the canonical sum (doc/developers/sum.md). */
#ifndef TRAIN_PAIRWISE_H
#define TRAIN_PAIRWISE_H

#include <stddef.h>

/* Adds `count` vectors as in (a + b) + (c + d); count is a power of two. They lie one after the
 * other, and are overwritten. `sum` must lie outside of them. */
void pairwise_sum(float *sum, float *vectors, size_t count, size_t length);

#endif
