/* finite.h - checks numbers for NaN and infinity. */
#ifndef TRAIN_FINITE_H
#define TRAIN_FINITE_H

#include <float.h>
#include <math.h>
#include <stdbool.h>
#include <stddef.h>

static inline bool all_finite(const float *values, size_t count)
{
    size_t bad = 0;
#pragma omp simd reduction(+ : bad)
    for (size_t i = 0; i < count; i++)
        bad += !(fabsf(values[i]) <= FLT_MAX);
    return bad == 0;
}

static inline bool all_finite_doubles(const double *values, size_t count)
{
    size_t bad = 0;
#pragma omp simd reduction(+ : bad)
    for (size_t i = 0; i < count; i++)
        bad += !(fabs(values[i]) <= DBL_MAX);
    return bad == 0;
}

#endif
