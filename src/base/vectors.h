/* vectors.h - loops that use wider vector instructions than the whole build may assume. */
#ifndef BASE_VECTORS_H
#define BASE_VECTORS_H

#include <stddef.h>
#include <stdint.h> /* defines __GLIBC__ */

/* A static function with this mark is compiled twice, and the loader picks the version that fits
 * the processor. Both versions give the same bits if the loop treats each element on its own. */
#if defined(__x86_64__) && defined(__GLIBC__) && !defined(__clang__) &&                            \
    !defined(__SANITIZE_THREAD__)
#define WIDE_VECTORS __attribute__((target_clones("avx2", "default")))
#else
#define WIDE_VECTORS
#endif

/* Sets sum[i] to left[i] + right[i]. The elements are floats or doubles, by their size. `sum` may
 * be one of the operands, but must not overlap them otherwise. */
void vectors_add(size_t element_bytes, void *sum, const void *left, const void *right,
                 size_t length);

#endif
