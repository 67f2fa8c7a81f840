/* product_avx512.c - see product_avx512.h.
 *
 * Equal bits need sgemm's order of additions. sgemm cuts the terms into blocks, sums each block
 * from first to last, and adds that sum to the result. */
#include "product_avx512.h"

#ifdef __x86_64__
#include <immintrin.h>

#define AVX512 __attribute__((target("avx512f")))

/* A tile is the part of the result whose sums stay in registers. */
enum { LANES = 16, TILE_ROWS = 8, TILE_COLUMNS = 2 * LANES };

/* A wider block of the right factor does not stay in the cache, and sgemm is faster. */
enum { MOST_COLUMNS = 512 };

/* The part of a product that belongs to one block of terms. */
struct block {
    size_t rows, columns, terms;
    const float *left, *right;
    size_t row_stride, term_stride; /* of the left factor */
    float *result;
    bool adds; /* The result already holds the sums of earlier blocks. */
};

/* Adding a zero turns a sum of -0 into +0, as in sgemm. */
AVX512 static inline void store(float *to, __m512 sum, bool adds)
{
    _mm512_storeu_ps(to, sum + (adds ? _mm512_loadu_ps(to) : _mm512_setzero_ps()));
}

/* Leaves the first `done_rows` rows of the tile as they are. */
AVX512 static inline void multiply_tile(const struct block *block, size_t first_row, size_t column,
                                        size_t done_rows)
{
    const float *left = block->left + first_row * block->row_stride, *right = block->right + column;
    float *result = block->result + first_row * block->columns + column;
    __m512 low[TILE_ROWS], high[TILE_ROWS];
#pragma GCC unroll 8
    for (size_t row = 0; row < TILE_ROWS; row++) {
        low[row] = high[row] = _mm512_setzero_ps();
        __builtin_prefetch(result + row * block->columns);
        __builtin_prefetch(result + row * block->columns + LANES);
    }
    for (size_t term = 0; term < block->terms; term++) {
        const float *lefts = left + term * block->term_stride;
        __m512 right_low = _mm512_loadu_ps(right + term * block->columns);
        __m512 right_high = _mm512_loadu_ps(right + term * block->columns + LANES);
        __builtin_prefetch(lefts + LANES);
#pragma GCC unroll 8
        for (size_t row = 0; row < TILE_ROWS; row++) {
            __m512 factor = _mm512_set1_ps(lefts[row * block->row_stride]);
            low[row] = _mm512_fmadd_ps(factor, right_low, low[row]);
            high[row] = _mm512_fmadd_ps(factor, right_high, high[row]);
        }
    }
#pragma GCC unroll 8
    for (size_t row = 0; row < TILE_ROWS; row++)
        if (row >= done_rows) {
            store(result + row * block->columns, low[row], block->adds);
            store(result + row * block->columns + LANES, high[row], block->adds);
        }
}

/* The last tiles move up until they end with the last row. */
AVX512 static void multiply_block(const struct block block)
{
    for (size_t row = 0; row < block.rows; row += TILE_ROWS) {
        size_t first_row = row + TILE_ROWS <= block.rows ? row : block.rows - TILE_ROWS;
        for (size_t column = 0; column < block.columns; column += TILE_COLUMNS)
            multiply_tile(&block, first_row, column, row - first_row);
    }
}

void product_avx512(const struct product *product)
{
    const struct product_shape *shape = &product->shape;
    bool is_transposed = shape->transposed == TRANSPOSED_LEFT;
    struct block block = {.rows = shape->rows,
                          .columns = shape->columns,
                          .row_stride = is_transposed ? 1 : shape->terms,
                          .term_stride = is_transposed ? shape->rows : 1,
                          .result = product->result};
    for (size_t term = 0; term < shape->terms; term += block.terms) {
        block.terms = product_block_length(shape->terms - term, LANES);
        block.left = product->left + term * block.term_stride;
        block.right = product->right + term * shape->columns;
        block.adds = term > 0;
        multiply_block(block);
    }
}

/* The kernel is known to be faster than sgemm only on AMD's processors. */
bool product_avx512_fits(const struct product_shape *shape)
{
    return __builtin_cpu_supports("avx512f") && __builtin_cpu_is("amd") &&
           shape->transposed != TRANSPOSED_RIGHT && shape->rows >= TILE_ROWS &&
           shape->columns <= MOST_COLUMNS && shape->columns % TILE_COLUMNS == 0 && shape->terms > 0;
}
#else
bool product_avx512_fits(const struct product_shape *shape)
{
    (void)shape;
    return false;
}

void product_avx512(const struct product *product)
{
    (void)product;
}
#endif
