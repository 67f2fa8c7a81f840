/* gram_kernel.c - see gram_kernel.h.
 *
 * OpenBLAS sums the products of DEPTH samples from first to last with fused multiply-adds, and
 * then adds that sum to the result. Any tiling gives the same bits if it keeps this order. */
#include "apps/train/ridge/gram_kernel.h"

#include <stdlib.h>
#include <string.h>

#include "apps/train/base/blas_core.h"
#include "apps/train/base/random.h"
#include "base/pages.h"

#ifdef __x86_64__
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2,fma")))

/* A panel holds LANES terms of all samples. A tile of the result has the terms of three panels as
 * its rows, and those of one panel as its columns. The panels of a band's rows fit the L2 cache. */
enum { LANES = 4, TILE_PANELS = 3, TILE_ROWS = TILE_PANELS * LANES, BAND_ROWS = 8 * TILE_ROWS };

/* One more line of the cache keeps the panels from lying a power of two apart. */
enum { DEPTH = BLAS_ZEN_DGEMM_DEPTH, PANEL_DOUBLES = DEPTH * LANES + 8 };

struct gram_kernel {
    uint64_t terms;
    double *panels; /* Zeros follow the last term, up to the end of a tile. */
};

/* A tile's first row and first column in Z'Z, and the address of that element. */
struct tile {
    uint64_t row, column;
    double *result;
};

static double *panel_of(const struct gram_kernel *kernel, uint64_t term)
{
    return kernel->panels + term / LANES * PANEL_DOUBLES;
}

AVX2 static void copy_panels(const struct gram_kernel *kernel, const double *z, uint64_t stride)
{
    enum { SAMPLES_AT_ONCE = 8 };
    uint64_t whole = kernel->terms / LANES * LANES;
    for (uint64_t first = 0; first < DEPTH; first += SAMPLES_AT_ONCE)
        for (uint64_t term = 0; term < whole; term += LANES)
            for (uint64_t i = first; i < first + SAMPLES_AT_ONCE; i++)
                _mm256_storeu_pd(panel_of(kernel, term) + i * LANES,
                                 _mm256_loadu_pd(z + i * stride + term));
    for (uint64_t i = 0; i < DEPTH; i++)
        for (uint64_t term = whole; term < kernel->terms; term++)
            panel_of(kernel, term)[i * LANES + term % LANES] = z[i * stride + term];
}

/* Adds the tile's sums to `result`, whose columns lie `stride` apart. */
AVX2 static void multiply_panels(const double *rows, const double *columns, double *result,
                                 uint64_t stride)
{
    __m256d sums[LANES * TILE_PANELS] = {0};
    /* Elements 1, 6 and 11 of a column touch most of its lines, wherever the column begins. */
#pragma GCC unroll 12
    for (int i = 0; i < LANES * TILE_PANELS; i++)
        __builtin_prefetch(result + i / TILE_PANELS * stride + i % TILE_PANELS * (LANES + 1) + 1);
#pragma GCC unroll 8
    for (int at = 0; at < DEPTH * LANES; at += LANES)
#pragma GCC unroll 12
        for (int i = 0; i < LANES * TILE_PANELS; i++)
            sums[i] = _mm256_fmadd_pd(_mm256_loadu_pd(rows + i % TILE_PANELS * PANEL_DOUBLES + at),
                                      _mm256_set1_pd(columns[at + i / TILE_PANELS]), sums[i]);
#pragma GCC unroll 12
    for (int i = 0; i < LANES * TILE_PANELS; i++) {
        double *to = result + i / TILE_PANELS * stride + i % TILE_PANELS * LANES;
        _mm256_storeu_pd(to, _mm256_loadu_pd(to) + sums[i]);
    }
}

/* A tile that crosses the diagonal or the last row adds only its elements in the lower triangle. */
static void add_tile(const struct gram_kernel *kernel, const struct tile *tile)
{
    const double *rows = panel_of(kernel, tile->row), *columns = panel_of(kernel, tile->column);
    if (tile->row >= tile->column + LANES && tile->row + TILE_ROWS <= kernel->terms) {
        multiply_panels(rows, columns, tile->result, kernel->terms);
        return;
    }
    double sums[LANES][TILE_ROWS] = {0};
    multiply_panels(rows, columns, (double *)sums, TILE_ROWS);
    for (uint64_t j = 0; j < LANES; j++)
        for (uint64_t i = 0; i < TILE_ROWS && tile->row + i < kernel->terms; i++)
            if (tile->row + i >= tile->column + j)
                tile->result[j * kernel->terms + i] += sums[j][i];
}

void gram_kernel_add(struct gram_kernel *kernel, const double *z, uint64_t stride,
                     const struct blocks *columns, double *gram)
{
    uint64_t terms = kernel->terms, count = blocks_count(columns);
    copy_panels(kernel, z, stride);
    for (uint64_t top = 0; top < terms; top += BAND_ROWS)
        for (uint64_t local = 0; local < count; local += LANES) {
            uint64_t column = blocks_global(columns, local);
            for (uint64_t row = top; row < top + BAND_ROWS && row < terms; row += TILE_ROWS)
                if (row + TILE_ROWS > column)
                    add_tile(kernel, &(struct tile){row, column, gram + local * terms + row});
        }
}

static struct gram_kernel *allocate(uint64_t terms)
{
    struct gram_kernel *kernel = calloc(1, sizeof *kernel);
    uint64_t doubles = (terms / LANES + TILE_PANELS) * PANEL_DOUBLES;
    if (kernel && (kernel->panels = pages_allocate_zeroed(doubles * sizeof(double))) != NULL) {
        kernel->terms = terms;
        return kernel;
    }
    free(kernel);
    return NULL;
}

/* The last term is the constant 1, as in Z. OpenBLAS may sum its square in another order, but that
 * sum is exact. */
static bool agrees_with_dsyrk(struct gram_kernel *kernel, double *z, double *results)
{
    uint64_t terms = kernel->terms;
    double *found = results + terms * terms;
    random_unit(0, 0, z, DEPTH * terms);
    for (uint64_t i = 1; i <= DEPTH; i++)
        z[i * terms - 1] = 1.0;
    cblas_dsyrk(CblasColMajor, CblasLower, CblasNoTrans, (int)terms, DEPTH, 1.0, z, (int)terms, 1.0,
                results, (int)terms);
    gram_kernel_add(kernel, z, terms, &(struct blocks){terms, LANES, 0, 1}, found);
    return memcmp(results, found, terms * terms * sizeof *found) == 0;
}

/* The trial is small, but leaves the same remainder as `terms` for the tiles of both kernels. */
static bool passes_trial(uint64_t terms)
{
    terms = BAND_ROWS + terms % BAND_ROWS;
    struct gram_kernel *kernel = allocate(terms);
    double *numbers = calloc((DEPTH + 2 * terms) * terms, sizeof *numbers);
    bool passes = kernel && numbers && agrees_with_dsyrk(kernel, numbers, numbers + DEPTH * terms);
    gram_kernel_destroy(kernel);
    free(numbers);
    return passes;
}

struct gram_kernel *gram_kernel_create(uint64_t terms)
{
    bool fits = blas_core_is_zen() && __builtin_cpu_supports("avx2") &&
                __builtin_cpu_supports("fma") && openblas_get_num_threads() == 1;
    return fits && passes_trial(terms) ? allocate(terms) : NULL;
}

void gram_kernel_destroy(struct gram_kernel *kernel)
{
    if (kernel)
        free(kernel->panels);
    free(kernel);
}
#else
struct gram_kernel *gram_kernel_create(uint64_t terms)
{
    (void)terms;
    return NULL;
}

void gram_kernel_destroy(struct gram_kernel *kernel)
{
    (void)kernel;
}

void gram_kernel_add(struct gram_kernel *kernel, const double *z, uint64_t stride,
                     const struct blocks *columns, double *gram)
{
    (void)kernel, (void)z, (void)stride, (void)columns, (void)gram;
}
#endif
