/* product_avx2.c - see product_avx2.h.
 *
 * Equal bits need sgemm's order of additions. sgemm cuts the terms and the columns into blocks, and
 * each block of the result into tiles. A wide tile sums its terms from first to last. A narrow tile
 * sums the even and the odd terms apart. So the tiles here lie where sgemm has them. */
#include "product_avx2.h"

#ifdef __x86_64__
#include <immintrin.h>

#include "pairwise.h"

#define AVX2 __attribute__((target("avx2,fma")))
#define INLINE inline __attribute__((always_inline))

/* A strip is LANES columns of a block, and a band is BAND_ROWS rows. A narrow tile covers one
 * strip, and a wide tile two. */
enum { LANES = 8, TILE_ROWS = 6, SHORT_TILE_ROWS = 4, BAND_ROWS = 2 * TILE_ROWS };

struct block {
    size_t terms, strips;
    const float *left;
    size_t row_stride, term_stride; /* of the left factor */
    const float *right;             /* [strips, terms, LANES] */
    float *result;
    size_t result_stride;
    bool adds;        /* The result already holds the sums of earlier terms. */
    bool is_leftmost; /* The block begins with the first column. */
};

/* Adding a zero turns a sum of -0 into +0, as in sgemm. */
AVX2 static INLINE void store(float *to, __m256 sum, bool adds)
{
    _mm256_storeu_ps(to, sum + (adds ? _mm256_loadu_ps(to) : _mm256_setzero_ps()));
}

AVX2 static INLINE void add_term(const struct block *block, const float *left, size_t rows,
                                 const float *right, __m256 *sums)
{
    __m256 columns = _mm256_loadu_ps(right);
#pragma GCC unroll 6
    for (size_t row = 0; row < rows; row++)
        sums[row] =
            _mm256_fmadd_ps(_mm256_set1_ps(left[row * block->row_stride]), columns, sums[row]);
}

AVX2 static INLINE void multiply_wide(const struct block *block, size_t first_row, size_t rows,
                                      size_t strip)
{
    const float *left = block->left + first_row * block->row_stride;
    const float *right = block->right + strip * block->terms * LANES;
    float *result = block->result + first_row * block->result_stride + strip * LANES;
    __m256 low[TILE_ROWS] = {0}, high[TILE_ROWS] = {0};
#pragma GCC unroll 6
    for (size_t row = 0; row < rows; row++)
        __builtin_prefetch(result + row * block->result_stride + LANES);
#pragma GCC unroll 4
    for (size_t term = 0; term < block->terms; term++) {
        const float *lefts = left + term * block->term_stride;
        __m256 right_low = _mm256_loadu_ps(right + term * LANES);
        __m256 right_high = _mm256_loadu_ps(right + (block->terms + term) * LANES);
#pragma GCC unroll 6
        for (size_t row = 0; row < rows; row++) {
            __m256 factor = _mm256_set1_ps(lefts[row * block->row_stride]);
            low[row] = _mm256_fmadd_ps(factor, right_low, low[row]);
            high[row] = _mm256_fmadd_ps(factor, right_high, high[row]);
        }
    }
#pragma GCC unroll 6
    for (size_t row = 0; row < rows; row++) {
        store(result + row * block->result_stride, low[row], block->adds);
        store(result + row * block->result_stride + LANES, high[row], block->adds);
    }
}

/* The terms after the last multiple of LANES all count as even. */
AVX2 static INLINE void multiply_narrow(const struct block *block, size_t first_row, size_t rows,
                                        size_t strip)
{
    const float *left = block->left + first_row * block->row_stride;
    const float *right = block->right + strip * block->terms * LANES;
    float *result = block->result + first_row * block->result_stride + strip * LANES;
    __m256 even[TILE_ROWS] = {0}, odd[TILE_ROWS] = {0};
    size_t term = 0;
    for (; term < block->terms / LANES * LANES; term += 2) {
        add_term(block, left + term * block->term_stride, rows, right + term * LANES, even);
        add_term(block, left + (term + 1) * block->term_stride, rows, right + (term + 1) * LANES,
                 odd);
    }
    for (; term < block->terms; term++)
        add_term(block, left + term * block->term_stride, rows, right + term * LANES, even);
#pragma GCC unroll 6
    for (size_t row = 0; row < rows; row++)
        store(result + row * block->result_stride, even[row] + odd[row], block->adds);
}

/* The upper six rows begin and end with a narrow tile. */
AVX2 static void multiply_full_band(const struct block band)
{
    multiply_narrow(&band, 0, TILE_ROWS, 0);
    for (size_t strip = 0; strip + 1 < band.strips; strip++)
        multiply_wide(&band, strip % 2 ? 0 : TILE_ROWS, TILE_ROWS, strip);
    multiply_narrow(&band, 0, TILE_ROWS, band.strips - 1);
}

/* The last band may have only four or eight rows. */
AVX2 static void multiply_short_band(const struct block band, size_t rows)
{
    bool is_narrow = band.is_leftmost || rows == SHORT_TILE_ROWS;
    for (size_t strip = 0; strip < band.strips; strip += is_narrow ? 1 : 2)
        for (size_t row = 0; row < rows; row += SHORT_TILE_ROWS)
            if (is_narrow)
                multiply_narrow(&band, row, SHORT_TILE_ROWS, strip);
            else
                multiply_wide(&band, row, SHORT_TILE_ROWS, strip);
}

/* A transposed factor has each term in another line of the cache. The copy is much smaller. */
AVX2 static void copy_left(struct block *band, size_t rows, float *to)
{
    for (size_t term = 0; term < band->terms; term++) {
        const float *from = band->left + term * band->term_stride;
        __builtin_prefetch(from + 2 * BAND_ROWS, 0, 2);
        for (size_t row = 0; row < rows; row += SHORT_TILE_ROWS)
            _mm_storeu_ps(to + term * BAND_ROWS + row, _mm_loadu_ps(from + row));
    }
    band->left = to;
    band->term_stride = BAND_ROWS;
}

AVX2 static void multiply_block(const struct block block, size_t rows)
{
    float left[PRODUCT_BLOCK_LENGTH * BAND_ROWS];
    for (size_t row = 0; row < rows; row += BAND_ROWS) {
        size_t band_rows = rows - row < BAND_ROWS ? rows - row : BAND_ROWS;
        struct block band = block;
        band.left += row * block.row_stride;
        band.result += row * block.result_stride;
        if (block.term_stride > 1)
            copy_left(&band, band_rows, left);
        if (band_rows == BAND_ROWS)
            multiply_full_band(band);
        else
            multiply_short_band(band, band_rows);
    }
}

/* Rows of the right factor often lie a power of two apart, and would evict each other from the
 * cache if they were read in place. */
AVX2 static void copy_strips(const float *right, size_t columns, const struct block block,
                             float *to)
{
    for (size_t first = 0; first < block.terms; first += LANES)
        for (size_t strip = 0; strip < block.strips; strip++)
            for (size_t term = first; term < first + LANES && term < block.terms; term++)
                _mm256_storeu_ps(to + (strip * block.terms + term) * LANES,
                                 _mm256_loadu_ps(right + term * columns + strip * LANES));
}

/* Moves four terms of a strip from its eight columns into place. */
AVX2 static INLINE void transpose_terms(const float *right, size_t terms, float *to)
{
    __m256 pairs[4];
#pragma GCC unroll 4
    for (size_t lane = 0; lane < 4; lane++)
        pairs[lane] = _mm256_loadu2_m128(right + (lane + 4) * terms, right + lane * terms);
    __m256 low[2] = {_mm256_unpacklo_ps(pairs[0], pairs[1]),
                     _mm256_unpacklo_ps(pairs[2], pairs[3])};
    __m256 high[2] = {_mm256_unpackhi_ps(pairs[0], pairs[1]),
                      _mm256_unpackhi_ps(pairs[2], pairs[3])};
    _mm256_storeu_ps(to, _mm256_shuffle_ps(low[0], low[1], _MM_SHUFFLE(1, 0, 1, 0)));
    _mm256_storeu_ps(to + LANES, _mm256_shuffle_ps(low[0], low[1], _MM_SHUFFLE(3, 2, 3, 2)));
    _mm256_storeu_ps(to + 2 * LANES, _mm256_shuffle_ps(high[0], high[1], _MM_SHUFFLE(1, 0, 1, 0)));
    _mm256_storeu_ps(to + 3 * LANES, _mm256_shuffle_ps(high[0], high[1], _MM_SHUFFLE(3, 2, 3, 2)));
}

AVX2 static void copy_transposed_strips(const float *right, size_t terms, const struct block block,
                                        float *to)
{
    for (size_t strip = 0; strip < block.strips; strip++, right += LANES * terms) {
        size_t term = 0;
        for (; term + 4 <= block.terms; term += 4, to += 4 * LANES)
            transpose_terms(right + term, terms, to);
        for (; term < block.terms; term++)
            for (size_t lane = 0; lane < LANES; lane++)
                *to++ = right[lane * terms + term];
    }
}

static void copy_right(const struct product *product, size_t term, size_t column,
                       const struct block block, float *to)
{
    size_t terms = product->shape.terms, columns = product->shape.columns;
    if (product->shape.transposed == TRANSPOSED_RIGHT)
        copy_transposed_strips(product->right + column * terms + term, terms, block, to);
    else
        copy_strips(product->right + term * columns + column, columns, block, to);
}

/* All parts use a block of the right factor while it is in the cache. */
static void multiply_parts(const struct product *product, struct block block)
{
    const struct product_shape *shape = &product->shape;
    for (size_t part = 0; part < product->parts; part++) {
        multiply_block(block, shape->rows);
        block.left += shape->rows * shape->terms;
        block.result += shape->rows * shape->columns;
    }
}

/* Sums one band of all parts' products, so that only the sum leaves the cache. The second part of
 * each pair is added as it is stored. */
static void sum_band(const struct product *product, const struct block band, size_t rows)
{
    enum { PAIR_FLOATS = BAND_ROWS * PRODUCT_BLOCK_LENGTH };
    _Alignas(64) float pairs[PRODUCT_MAX_PARTS / 2 * PAIR_FLOATS];
    size_t width = band.strips * LANES;
    for (size_t part = 0; part < product->parts; part++) {
        struct block own = band;
        own.left += part * band.terms * band.term_stride;
        own.right += part * band.terms * width;
        own.adds = part % 2;
        if (product->parts > 2) {
            own.result = pairs + part / 2 * PAIR_FLOATS;
            own.result_stride = width;
        }
        multiply_block(own, rows);
    }
    for (size_t row = 0; row < rows && product->parts > 2; row++)
        pairwise_sum(band.result + row * band.result_stride, pairs + row * width,
                     product->parts / 2, PAIR_FLOATS, width);
}

/* The terms of all parts together are one block at most, so their copies fit the scratch. */
static void sum_parts(const struct product *product, size_t column, struct block block,
                      float *scratch)
{
    size_t rows = product->shape.rows;
    for (size_t part = 0; part < product->parts; part++)
        copy_right(product, part * block.terms, column, block,
                   scratch + part * block.terms * block.strips * LANES);
    block.right = scratch;
    for (size_t row = 0; row < rows; row += BAND_ROWS) {
        struct block band = block;
        band.left += row;
        band.result += row * block.result_stride;
        sum_band(product, band, rows - row < BAND_ROWS ? rows - row : BAND_ROWS);
    }
}

/* Does all columns for the block's terms, which begin at `term`. */
static void multiply_terms(const struct product *product, size_t term, struct block block,
                           float *copy, enum right_copy kind)
{
    size_t columns = product->shape.columns;
    for (size_t column = 0; column < columns; column += block.strips * LANES) {
        block.strips = product_block_length(columns - column, LANES) / LANES;
        block.result = product->result + column;
        block.is_leftmost = column == 0;
        if (product->shape.transposed == TRANSPOSED_LEFT && product->parts > 1) {
            sum_parts(product, column, block, copy);
            continue;
        }
        float *strips =
            copy + (kind == RIGHT_COPY_BLOCKS ? 0 : term * columns + column * block.terms);
        if (kind != RIGHT_COPY_KEPT)
            copy_right(product, term, column, block, strips);
        block.right = strips;
        multiply_parts(product, block);
    }
}

void product_avx2(const struct product *product, float *copy, enum right_copy kind)
{
    const struct product_shape *shape = &product->shape;
    bool is_transposed = shape->transposed == TRANSPOSED_LEFT;
    struct block block = {.row_stride = is_transposed ? 1 : shape->terms,
                          .term_stride = is_transposed ? shape->rows : 1,
                          .result_stride = shape->columns};
    for (size_t term = 0; term < shape->terms; term += block.terms) {
        block.terms = product_block_length(shape->terms - term, LANES);
        block.left = product->left + term * block.term_stride;
        block.adds = term > 0;
        multiply_terms(product, term, block, copy, kind);
    }
}

/* The kernel is known to be faster than sgemm only on AMD's processors. With a multiple of 32
 * columns, every block has an even number of strips. */
bool product_avx2_fits(const struct product_shape *shape)
{
    return __builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma") &&
           __builtin_cpu_is("amd") && shape->rows % SHORT_TILE_ROWS == 0 &&
           shape->columns % (4 * LANES) == 0 && shape->terms > 0;
}
#else
bool product_avx2_fits(const struct product_shape *shape)
{
    (void)shape;
    return false;
}

void product_avx2(const struct product *product, float *copy, enum right_copy kind)
{
    (void)product;
    (void)copy;
    (void)kind;
}
#endif
