/* feature_map.c - see feature_map.h. W x for a few hundred samples at a time is one dgemm. */
#include "apps/train/base/feature_map.h"

#include <cblas.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "apps/train/base/blas_core.h"
#include "apps/train/base/random.h"
#include "base/pages.h"
#include "base/vectors.h"

enum { COSINES = 2048, RANGES = 128, DOUBLE_CHUNK = 2 * FEATURES_CHUNK };
enum stream { STREAM_DIRECTIONS = 1, STREAM_PHASES = 2 };

struct features {
    struct feature_plan plan;
    uint32_t terms;
    double *directions; /* [width, inputs] */
    double *phases;     /* [width] */
    double *samples;    /* [DOUBLE_CHUNK, inputs] */
};

static int draw(struct features *features)
{
    const struct feature_plan *plan = &features->plan;
    size_t count = (size_t)plan->width * plan->inputs;
    features->directions = pages_allocate(count * sizeof(double));
    features->phases = calloc(plan->width, sizeof(double));
    features->samples = pages_allocate((size_t)DOUBLE_CHUNK * plan->inputs * sizeof(double));
    if (!features->directions || !features->phases || !features->samples)
        return ONWARD_ERR_MEMORY;
    random_normal(plan->seed, STREAM_DIRECTIONS, 1.0 / plan->sigma, features->directions, count);
    random_unit(plan->seed, STREAM_PHASES, features->phases, plan->width);
    for (uint32_t k = 0; k < plan->width; k++)
        features->phases[k] *= 2.0 * M_PI;
    return ONWARD_OK;
}

int features_create(const struct feature_plan *plan, struct features **result, struct error *error)
{
    struct features *features = calloc(1, sizeof *features);
    int code = features ? ONWARD_OK : ONWARD_ERR_MEMORY;
    if (code == ONWARD_OK) {
        features->plan = *plan;
        features->terms = (plan->fourier ? plan->width : plan->inputs) + 1;
        code = plan->fourier ? draw(features) : ONWARD_OK;
    }
    if (code != ONWARD_OK) {
        features_destroy(features);
        return error_set(error, code, "no memory for %u random features of %u inputs", plan->width,
                         plan->inputs);
    }
    *result = features;
    return ONWARD_OK;
}

void features_destroy(struct features *features)
{
    if (!features)
        return;
    free(features->directions);
    free(features->phases);
    free(features->samples);
    free(features);
}

uint32_t features_terms(const struct features *features)
{
    return features->terms;
}

uint32_t features_waves(const struct features *features, const double **directions,
                        const double **phases)
{
    *directions = features->directions;
    *phases = features->phases;
    return features->plan.fourier ? features->plan.width : 0;
}

/* Any angle gives a range below RANGES, even one that is not finite. Adding 2^52 rounds a number to
 * an integer, and leaves that integer in the lowest bits. */
WIDE_VECTORS static void find_ranges(const double *angles, int count, uint32_t *ranges)
{
#pragma omp simd
    for (int k = 0; k < count; k++) {
        const union {
            double value;
            uint64_t bits;
        } rounded = {fabs(angles[k]) * (RANGES / (4 * M_PI)) + 0x1p52};
        ranges[k] = (uint32_t)(rounded.bits % RANGES);
    }
}

/* Replaces up to COSINES angles by their scaled cosines. The C library picks its formula by the
 * range of the angle, and mispredicted branches take half of its time. So similar angles go
 * together. A vectorized cosine would be faster, but would change the bits of a resumed task. */
static void take_cosines(double *angles, int count, double scale)
{
    uint32_t ranges[COSINES];
    uint16_t order[COSINES], starts[RANGES + 1] = {0};
    find_ranges(angles, count, ranges);
    for (int k = 0; k < count; k++)
        starts[ranges[k] + 1]++;
    for (int range = 1; range < RANGES; range++)
        starts[range] += starts[range - 1];
    for (int k = 0; k < count; k++)
        order[starts[ranges[k]]++] = (uint16_t)k;
    for (int k = 0; k < count; k++)
        angles[order[k]] = scale * cos(angles[order[k]]);
}

static void make_fourier(struct features *features, const float *x, int rows, double *z,
                         size_t stride)
{
    int inputs = (int)features->plan.inputs, width = (int)features->plan.width;
    double scale = sqrt(2.0 / width);
#pragma omp simd
    for (size_t i = 0; i < (size_t)rows * (size_t)inputs; i++)
        features->samples[i] = (double)x[i];
    for (int i = 0; i < rows; i++)
        memcpy(z + (size_t)i * stride, features->phases, (size_t)width * sizeof *z);
    cblas_dgemm(CblasRowMajor, CblasNoTrans, CblasTrans, rows, width, inputs, 1.0,
                features->samples, inputs, features->directions, inputs, 1.0, z, (int)stride);
    for (int i = 0; i < rows; i++)
        for (int k = 0; k < width; k += COSINES)
            take_cosines(z + (size_t)i * stride + k, width - k < COSINES ? width - k : COSINES,
                         scale);
}

/* dgemm copies all directions in each call, so two chunks in one call are faster. With AVX-512 they
 * have the same bits, if the width fills whole vectors. */
static uint64_t count_next_rows(const struct feature_plan *plan, uint64_t remaining)
{
    bool joins = blas_core_is_avx512() && plan->width % BLAS_AVX512_DOUBLES == 0 &&
                 openblas_get_num_threads() == 1;
    if (joins && remaining >= DOUBLE_CHUNK)
        return DOUBLE_CHUNK;
    return remaining < FEATURES_CHUNK ? remaining : FEATURES_CHUNK;
}

void features_make(struct features *features, const float *x, uint64_t rows, double *z,
                   size_t stride)
{
    uint32_t inputs = features->plan.inputs;
    for (uint64_t first = 0, count; features->plan.fourier && first < rows; first += count) {
        count = count_next_rows(&features->plan, rows - first);
        make_fourier(features, x + first * inputs, (int)count, z + first * stride, stride);
    }
    for (uint64_t i = 0; i < rows; i++) {
        for (uint32_t k = 0; !features->plan.fourier && k < inputs; k++)
            z[i * stride + k] = (double)x[i * inputs + k];
        z[i * stride + features->terms - 1] = 1.0;
    }
}
