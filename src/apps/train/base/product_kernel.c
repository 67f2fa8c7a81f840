/* product_kernel.c - see product_kernel.h. */
#include "apps/train/base/product_kernel.h"

#ifdef __x86_64__
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2")))

enum { LANES = PRODUCT_LANES };

/* The copy of a block of the right factor. */
struct strips {
    size_t terms, columns;
    float *floats;
};

/* Returns where the copy holds the strip that begins at a column. */
static inline float *place_of(const struct strips *strips, size_t column)
{
    return strips->floats + column * strips->terms;
}

/* Rows of the right factor often lie a power of two apart, and would evict each other from the
 * cache if they were read in place. */
AVX2 static void copy_strips(const float *right, size_t stride, const struct strips to)
{
    for (size_t first = 0; first < to.terms; first += LANES)
        for (size_t column = 0; column < to.columns; column += LANES)
            for (size_t term = first; term < first + LANES && term < to.terms; term++)
                _mm256_storeu_ps(place_of(&to, column) + term * LANES,
                                 _mm256_loadu_ps(right + term * stride + column));
}

/* Moves four terms of eight columns into place. */
AVX2 static inline void transpose_terms(const float *right, size_t stride, float *to)
{
    __m256 pairs[4];
#pragma GCC unroll 4
    for (size_t lane = 0; lane < 4; lane++)
        pairs[lane] = _mm256_loadu2_m128(right + (lane + 4) * stride, right + lane * stride);
    __m256 halves[2][2] = {
        {_mm256_unpacklo_ps(pairs[0], pairs[1]), _mm256_unpacklo_ps(pairs[2], pairs[3])},
        {_mm256_unpackhi_ps(pairs[0], pairs[1]), _mm256_unpackhi_ps(pairs[2], pairs[3])}};
#pragma GCC unroll 2
    for (size_t i = 0; i < 2; i++, to += 2 * LANES) {
        const __m256 *half = halves[i];
        _mm256_storeu_ps(to, _mm256_shuffle_ps(half[0], half[1], _MM_SHUFFLE(1, 0, 1, 0)));
        _mm256_storeu_ps(to + LANES, _mm256_shuffle_ps(half[0], half[1], _MM_SHUFFLE(3, 2, 3, 2)));
    }
}

AVX2 static void copy_transposed_strips(const float *right, size_t stride, const struct strips to)
{
    for (size_t column = 0; column < to.columns; column += LANES, right += LANES * stride) {
        float *place = place_of(&to, column);
        size_t term = 0;
        for (; term + 4 <= to.terms; term += 4)
            transpose_terms(right + term, stride, place + term * LANES);
        for (; term < to.terms; term++)
            for (size_t lane = 0; lane < LANES; lane++)
                place[term * LANES + lane] = right[lane * stride + term];
    }
}

static void copy_right(const struct product *product, size_t term, size_t column,
                       const struct strips to)
{
    size_t terms = product->shape.terms, columns = product->shape.columns;
    if (product->shape.transposed == TRANSPOSED_RIGHT)
        copy_transposed_strips(product->right + column * terms + term, terms, to);
    else
        copy_strips(product->right + term * columns + column, columns, to);
}

/* Returns the length of sgemm's next block. The last two blocks share what remains about evenly. */
static size_t block_length(size_t remaining, size_t most)
{
    if (remaining >= 2 * most)
        return most;
    if (remaining > most)
        return (remaining / 2 + LANES - 1) / LANES * LANES;
    return remaining;
}

/* Does all columns for the block's terms, which begin at `term`. Parts that share the right factor
 * all use a block of it while it is in the cache. */
static void multiply_terms(const struct product *product, size_t term, struct product_block block,
                           float *copy, enum right_copy kind)
{
    size_t columns = product->shape.columns;
    struct strips strips = {.terms = block.terms};
    for (size_t column = 0; column < columns; column += strips.columns) {
        strips.columns = block_length(columns - column, PRODUCT_BLOCK_COLUMNS);
        strips.floats =
            copy + (kind == RIGHT_COPY_BLOCKS ? 0 : term * columns + column * block.terms);
        if (kind != RIGHT_COPY_KEPT)
            copy_right(product, term, column, strips);
        block.strips = strips.columns / LANES;
        block.right = strips.floats;
        block.result = product->result + column;
        block.is_leftmost = column == 0;
        product_kernel_multiply(block, product->shape.rows, product->parts / block.parts);
    }
}

void product_kernel_run(const struct product *product, float *copy, enum right_copy kind)
{
    const struct product_shape *shape = &product->shape;
    bool is_transposed = shape->transposed == TRANSPOSED_LEFT;
    struct product_block block = {.parts = is_transposed ? product->parts : 1,
                                  .row_stride = is_transposed ? 1 : shape->terms,
                                  .term_stride = is_transposed ? shape->rows : 1,
                                  .result_stride = shape->columns};
    for (size_t term = 0; term < shape->terms; term += block.part_terms) {
        block.part_terms = block_length(shape->terms - term, PRODUCT_BLOCK_TERMS);
        block.terms = block.parts * block.part_terms;
        block.left = product->left + term * block.term_stride;
        block.adds = term > 0;
        multiply_terms(product, term, block, copy, kind);
    }
}
#else
bool product_kernel_fits(const struct product_shape *shape)
{
    (void)shape;
    return false;
}

void product_kernel_run(const struct product *product, float *copy, enum right_copy kind)
{
    (void)product, (void)copy, (void)kind;
}
#endif
