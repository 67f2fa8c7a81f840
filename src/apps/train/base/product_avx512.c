/* product_avx512.c - the kernel for AVX-512; see product_kernel.h.
 *
 * Equal bits need sgemm's order of additions. sgemm sums each block of terms from first to last,
 * and adds that sum to the result. Any tiling gives the same bits if it keeps this order. */
#include "apps/train/base/product_kernel.h"

#ifdef __x86_64__
#include <immintrin.h>

#define AVX512 __attribute__((target("avx512f")))
#define INLINE inline __attribute__((always_inline))
#define NOINLINE __attribute__((noinline))

/* A tile is the part of the result whose sums stay in registers. It covers one or two strips. A
 * band is a row of tiles. */
enum { LANES = 16, STRIP_VECTORS = 2, STRIP_COLUMNS = STRIP_VECTORS * LANES };
enum { TILE_ROWS = 6, TILE_VECTORS = 2 * STRIP_VECTORS, TILE_SUMS = TILE_ROWS * TILE_VECTORS };

/* A transposed left factor is copied this many rows at a time. They fill whole bands. */
enum { COPY_ROWS = 3 * LANES };

struct tile {
    size_t rows, vectors; /* These are constants in each copy of the inlined code. */
    const float *left, *right;
    float *result;
};

/* Holds a tile's sums of 1, 2 and 4 earlier parts, until a sum of as many parts follows. */
struct waiting {
    __m512 sums[3][TILE_SUMS];
};
_Static_assert(PRODUCT_MAX_PARTS == 1 << 3, "each level of the pairs has a place to wait");

AVX512 static INLINE void add_term(const struct product_block *block, const struct tile *tile,
                                   size_t term, __m512 *sums)
{
    __m512 columns[TILE_VECTORS];
#pragma GCC unroll 4
    for (size_t i = 0; i < tile->vectors; i++)
        columns[i] = _mm512_loadu_ps(tile->right + i % STRIP_VECTORS * LANES +
                                     (i / STRIP_VECTORS * block->terms + term) * STRIP_COLUMNS);
#pragma GCC unroll 6
    for (size_t row = 0; row < tile->rows; row++, sums += tile->vectors) {
        __m512 factor =
            _mm512_set1_ps(tile->left[row * block->row_stride + term * block->term_stride]);
#pragma GCC unroll 4
        for (size_t i = 0; i < tile->vectors; i++)
            sums[i] = _mm512_fmadd_ps(factor, columns[i], sums[i]);
    }
}

AVX512 static INLINE void sum_part(const struct product_block *block, const struct tile *tile,
                                   size_t part, __m512 *sums)
{
    size_t end = (part + 1) * block->part_terms;
#pragma GCC unroll 2
    for (size_t term = end - block->part_terms; term < end; term++)
        add_term(block, tile, term, sums);
}

/* Adds the waiting sums that this part completes. Returns true after the last part, when `sums` are
 * the totals. */
AVX512 static INLINE bool end_part(const struct product_block *block, size_t part,
                                   struct waiting *waiting, __m512 *sums, size_t count)
{
    size_t level = 0;
    for (; part >> level & 1; level++)
#pragma GCC unroll 24
        for (size_t i = 0; i < count; i++)
            sums[i] += waiting->sums[level][i];
    if (part + 1 == block->parts)
        return true;
#pragma GCC unroll 24
    for (size_t i = 0; i < count; i++) {
        waiting->sums[level][i] = sums[i];
        sums[i] = _mm512_setzero_ps();
    }
    return false;
}

static INLINE float *result_of(const struct product_block *block, const struct tile *tile, size_t i)
{
    return tile->result + i / tile->vectors * block->result_stride + i % tile->vectors * LANES;
}

/* Adding a zero turns a sum of -0 into +0, as in sgemm. */
AVX512 static INLINE void multiply_tile(const struct product_block *block, const struct tile tile)
{
    size_t count = tile.rows * tile.vectors, part = 0;
    __mmask16 earlier = block->adds ? 0xFFFF : 0;
    __m512 sums[TILE_SUMS] = {0};
    struct waiting waiting;
#pragma GCC unroll 24
    for (size_t i = 0; i < count; i++)
        __builtin_prefetch(result_of(block, &tile, i));
    do
        sum_part(block, &tile, part, sums);
    while (!end_part(block, part++, &waiting, sums, count));
#pragma GCC unroll 24
    for (size_t i = 0; i < count; i++) {
        float *to = result_of(block, &tile, i);
        _mm512_storeu_ps(to, sums[i] + _mm512_maskz_loadu_ps(earlier, to));
    }
}

AVX512 static INLINE void multiply_band(const struct product_block *block, size_t first_row,
                                        size_t rows)
{
    for (size_t strip = 0; strip < block->strips; strip += 2) {
        const float *left = block->left + first_row * block->row_stride;
        const float *right = block->right + strip * block->terms * STRIP_COLUMNS;
        float *result = block->result + first_row * block->result_stride + strip * STRIP_COLUMNS;
        if (strip + 1 < block->strips)
            multiply_tile(block, (struct tile){rows, TILE_VECTORS, left, right, result});
        else
            multiply_tile(block, (struct tile){rows, STRIP_VECTORS, left, right, result});
    }
}

AVX512 static INLINE void multiply_bands(const struct product_block *block, size_t rows)
{
    size_t row = 0;
    for (; row + TILE_ROWS <= rows; row += TILE_ROWS)
        multiply_band(block, row, TILE_ROWS);
    for (; row + 2 <= rows; row += 2)
        multiply_band(block, row, 2);
    if (row < rows)
        multiply_band(block, row, 1);
}

/* Each layout of the left factor has its own function, so that its strides are constants. */
AVX512 NOINLINE static void multiply_in_place(struct product_block block, size_t rows)
{
    block.term_stride = block.parts = 1;
    multiply_bands(&block, rows);
}

AVX512 NOINLINE static void multiply_copied(struct product_block block, size_t rows)
{
    block.row_stride = 1;
    block.term_stride = COPY_ROWS;
    multiply_bands(&block, rows);
}

/* Copies `rows` rows of a transposed left factor, and reads nothing behind them. */
AVX512 static INLINE void copy_left(const struct product_block *block, size_t rows, float *to)
{
    const float *from = block->left;
    unsigned long long wanted = (1ULL << rows) - 1;
    for (size_t term = 0; term < block->terms; term++, from += block->term_stride, to += COPY_ROWS)
#pragma GCC unroll 3
        for (size_t row = 0; row < COPY_ROWS; row += LANES)
            _mm512_store_ps(to + row,
                            _mm512_maskz_loadu_ps((__mmask16)(wanted >> row), from + row));
}

/* A transposed factor has its terms far apart. Tiles that read it in place are a tenth slower. */
AVX512 static void multiply_transposed(struct product_block block, size_t rows)
{
    _Alignas(__m512) float copy[PRODUCT_BLOCK_TERMS * COPY_ROWS];
    for (size_t count; rows > 0; rows -= count) {
        count = rows < COPY_ROWS ? rows : COPY_ROWS;
        struct product_block copied = block;
        copied.left = copy;
        copy_left(&block, count, copy);
        multiply_copied(copied, count);
        block.left += count;
        block.result += count * block.result_stride;
    }
}

/* Several left factors are one matrix here, since the bits do not depend on the tiles. */
static void multiply(struct product_block block, size_t rows, size_t count)
{
    bool is_in_place = block.term_stride == 1 && block.parts == 1;
    (is_in_place ? multiply_in_place : multiply_transposed)(block, rows * count);
}

static bool fits(const struct product_shape *shape)
{
    return __builtin_cpu_supports("avx512f") && shape->columns % STRIP_COLUMNS == 0 &&
           shape->terms > 0;
}

const struct product_kernel product_skylakex = {PRODUCT_BLOCK_TERMS, LANES, STRIP_COLUMNS, fits,
                                                multiply};
const struct product_kernel product_cooperlake = {320, LANES, STRIP_COLUMNS, fits, multiply};
#endif
