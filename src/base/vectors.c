/* vectors.c - see vectors.h. */
#include "base/vectors.h"

/* gcc vectorizes these loops at -O2 only when it is told to. */
WIDE_VECTORS static void add_doubles(double *sum, const double *left, const double *right,
                                     size_t length)
{
#pragma omp simd
    for (size_t i = 0; i < length; i++)
        sum[i] = left[i] + right[i];
}

WIDE_VECTORS static void add_floats(float *sum, const float *left, const float *right,
                                    size_t length)
{
#pragma omp simd
    for (size_t i = 0; i < length; i++)
        sum[i] = left[i] + right[i];
}

void vectors_add(size_t element_bytes, void *sum, const void *left, const void *right,
                 size_t length)
{
    if (element_bytes == sizeof(double))
        add_doubles(sum, left, right, length);
    else
        add_floats(sum, left, right, length);
}
