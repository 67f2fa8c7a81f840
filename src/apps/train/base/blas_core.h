/* blas_core.h - tells which kernels OpenBLAS uses.
 *
 * Some faster ways to call BLAS give the same bits only with certain kernels. The trainers take
 * these ways only where that is known, so that a resumed task keeps its bits. */
#ifndef TRAIN_BLAS_CORE_H
#define TRAIN_BLAS_CORE_H

#include <cblas.h>
#include <stdbool.h>
#include <strings.h>

/* On Zen, dgemm sums this many products at a time, while at least twice as many are left. */
enum { BLAS_ZEN_DGEMM_DEPTH = 256 };

/* With AVX-512, dgemm sums in another order for the rows that do not fill a vector. */
enum { BLAS_AVX512_DOUBLES = 8 };

static inline bool blas_core_is(const char *name)
{
    return strcasecmp(openblas_get_corename(), name) == 0;
}

static inline bool blas_core_is_zen(void)
{
    return blas_core_is("zen");
}

static inline bool blas_core_is_avx512(void)
{
    return blas_core_is("skylakex") || blas_core_is("cooperlake");
}

#endif
