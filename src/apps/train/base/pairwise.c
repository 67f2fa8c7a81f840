/* pairwise.c - see pairwise.h. */
#include "apps/train/base/pairwise.h"

#include <string.h>

#include "base/vectors.h"

void pairwise_sum(float *sum, float *vectors, size_t count, size_t length)
{
    if (count == 1)
        memcpy(sum, vectors, length * sizeof *sum);
    for (size_t distance = 1; distance < count; distance *= 2)
        for (size_t i = 0; i < count; i += 2 * distance) {
            float *left = vectors + i * length;
            vectors_add(sizeof *sum, 2 * distance == count ? sum : left, left,
                        left + distance * length, length);
        }
}
