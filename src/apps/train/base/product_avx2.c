/* product_avx2.c - the kernel for AVX2 on Zen; see product_kernel.h.
 *
 * Equal bits need sgemm's order of additions. sgemm cuts the terms and the columns into blocks, and
 * each block of the result into tiles. A wide tile sums its terms from first to last. A narrow tile
 * sums the even and the odd terms apart. So the tiles here lie where sgemm has them. */
#include "apps/train/base/product_kernel.h"

#ifdef __x86_64__
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2,fma")))
#define INLINE inline __attribute__((always_inline))
#define NOINLINE __attribute__((noinline))

/* A strip is LANES columns of a block, and a band is BAND_ROWS rows. A narrow tile covers one
 * strip, and a wide tile two. */
enum { LANES = PRODUCT_LANES, TILE_ROWS = 6, SHORT_TILE_ROWS = 4, BAND_ROWS = 2 * TILE_ROWS };
enum { DEPTH = PRODUCT_BLOCK_TERMS };

/* Holds a tile's sums of 1, 2 and 4 earlier parts, until a sum of as many parts follows. */
struct waiting {
    __m256 sums[3][2 * TILE_ROWS];
};
_Static_assert(PRODUCT_MAX_PARTS == 1 << 3, "each level of the pairs has a place to wait");

/* Adding a zero turns a sum of -0 into +0, as in sgemm. */
AVX2 static INLINE void store(float *to, __m256 sum, bool adds)
{
    _mm256_storeu_ps(to, sum + (adds ? _mm256_loadu_ps(to) : _mm256_setzero_ps()));
}

AVX2 static INLINE void add_term(const struct product_block *block, const float *left, size_t rows,
                                 const float *right, __m256 *sums)
{
    __m256 columns = _mm256_loadu_ps(right);
#pragma GCC unroll 6
    for (size_t row = 0; row < rows; row++)
        sums[row] =
            _mm256_fmadd_ps(_mm256_set1_ps(left[row * block->row_stride]), columns, sums[row]);
}

/* Adds the waiting sums that this part completes. Returns true after the last part, when `sums` are
 * the totals. */
AVX2 static INLINE bool end_part(const struct product_block *block, size_t part,
                                 struct waiting *waiting, __m256 *sums, size_t count)
{
    size_t level = 0;
    for (; part >> level & 1; level++)
#pragma GCC unroll 12
        for (size_t i = 0; i < count; i++)
            sums[i] += waiting->sums[level][i];
    if (part + 1 == block->parts)
        return true;
#pragma GCC unroll 12
    for (size_t i = 0; i < count; i++) {
        waiting->sums[level][i] = sums[i];
        sums[i] = _mm256_setzero_ps();
    }
    return false;
}

AVX2 static INLINE void add_wide_term(const struct product_block *block, const float *left,
                                      size_t rows, const float *right, __m256 *sums)
{
    __m256 low = _mm256_loadu_ps(right), high = _mm256_loadu_ps(right + block->terms * LANES);
#pragma GCC unroll 6
    for (size_t row = 0; row < rows; row++) {
        __m256 factor = _mm256_set1_ps(left[row * block->row_stride]);
        sums[2 * row] = _mm256_fmadd_ps(factor, low, sums[2 * row]);
        sums[2 * row + 1] = _mm256_fmadd_ps(factor, high, sums[2 * row + 1]);
    }
}

AVX2 static INLINE void sum_in_order(const struct product_block *block, const float *left,
                                     size_t rows, const float *right, __m256 *sums)
{
#pragma GCC unroll 8
    for (size_t term = 0; term < block->part_terms; term++)
        add_wide_term(block, left + term * block->term_stride, rows, right + term * LANES, sums);
}

/* Gives the sums of two narrow tiles, with fewer loads than these take one by one. */
AVX2 static INLINE void sum_as_narrow(const struct product_block *block, const float *left,
                                      size_t rows, const float *right, __m256 *even)
{
    __m256 odd[2 * TILE_ROWS] = {0};
    size_t paired = block->part_terms / LANES * LANES;
#pragma GCC unroll 4
    for (size_t term = 1; term < paired; term += 2)
        add_wide_term(block, left + term * block->term_stride, rows, right + term * LANES, odd);
#pragma GCC unroll 4
    for (size_t term = 0; term < paired; term += 2)
        add_wide_term(block, left + term * block->term_stride, rows, right + term * LANES, even);
    for (size_t term = paired; term < block->part_terms; term++)
        add_wide_term(block, left + term * block->term_stride, rows, right + term * LANES, even);
#pragma GCC unroll 12
    for (size_t i = 0; i < 2 * rows; i++)
        even[i] += odd[i];
}

AVX2 static INLINE void multiply_wide(const struct product_block *block, size_t first_row,
                                      size_t rows, size_t strip, bool rounds_as_narrow)
{
    const float *left = block->left + first_row * block->row_stride;
    const float *right = block->right + strip * block->terms * LANES;
    float *result = block->result + first_row * block->result_stride + strip * LANES;
    __m256 sums[2 * TILE_ROWS] = {0};
    struct waiting waiting;
    size_t part = 0;
#pragma GCC unroll 6
    for (size_t row = 0; row < rows; row++)
        __builtin_prefetch(result + row * block->result_stride + LANES);
    do {
        size_t term = part * block->part_terms;
        if (rounds_as_narrow)
            sum_as_narrow(block, left + term * block->term_stride, rows, right + term * LANES,
                          sums);
        else
            sum_in_order(block, left + term * block->term_stride, rows, right + term * LANES, sums);
    } while (!end_part(block, part++, &waiting, sums, 2 * rows));
#pragma GCC unroll 12
    for (size_t i = 0; i < 2 * rows; i++)
        store(result + i / 2 * block->result_stride + i % 2 * LANES, sums[i], block->adds);
}

/* Sums one part. The terms after the last multiple of LANES all count as even. */
AVX2 static INLINE void sum_even_and_odd(const struct product_block *block, const float *left,
                                         size_t rows, const float *right, __m256 *even)
{
    __m256 odd[TILE_ROWS] = {0};
    size_t term = 0;
    for (; term < block->part_terms / LANES * LANES; term += 2) {
        add_term(block, left + term * block->term_stride, rows, right + term * LANES, even);
        add_term(block, left + (term + 1) * block->term_stride, rows, right + (term + 1) * LANES,
                 odd);
    }
    for (; term < block->part_terms; term++)
        add_term(block, left + term * block->term_stride, rows, right + term * LANES, even);
#pragma GCC unroll 6
    for (size_t row = 0; row < rows; row++)
        even[row] += odd[row];
}

AVX2 static INLINE void multiply_narrow(const struct product_block *block, size_t first_row,
                                        size_t rows, size_t strip)
{
    const float *left = block->left + first_row * block->row_stride;
    const float *right = block->right + strip * block->terms * LANES;
    float *result = block->result + first_row * block->result_stride + strip * LANES;
    __m256 sums[TILE_ROWS] = {0};
    struct waiting waiting;
    size_t part = 0;
    do {
        size_t term = part * block->part_terms;
        sum_even_and_odd(block, left + term * block->term_stride, rows, right + term * LANES, sums);
    } while (!end_part(block, part++, &waiting, sums, rows));
#pragma GCC unroll 6
    for (size_t row = 0; row < rows; row++)
        store(result + row * block->result_stride, sums[row], block->adds);
}

/* The upper six rows begin and end with a narrow tile. */
AVX2 static INLINE void multiply_full_band(const struct product_block *band)
{
    multiply_narrow(band, 0, TILE_ROWS, 0);
    for (size_t strip = 0; strip + 1 < band->strips; strip++)
        multiply_wide(band, strip % 2 ? 0 : TILE_ROWS, TILE_ROWS, strip, false);
    multiply_narrow(band, 0, TILE_ROWS, band->strips - 1);
}

/* The last band may have only four or eight rows. */
AVX2 static INLINE void multiply_short_band(const struct product_block *band, size_t rows)
{
    bool is_narrow = band->is_leftmost || rows == SHORT_TILE_ROWS;
    for (size_t strip = 0; strip < band->strips; strip += 2)
        for (size_t row = 0; row < rows; row += SHORT_TILE_ROWS)
            if (is_narrow)
                multiply_wide(band, row, SHORT_TILE_ROWS, strip, true);
            else
                multiply_wide(band, row, SHORT_TILE_ROWS, strip, false);
}

/* A transposed factor has each term in another line of the cache. The copy is much smaller. */
AVX2 static INLINE void copy_left(struct product_block *band, size_t rows, float *to)
{
    for (size_t term = 0; term < band->terms; term++) {
        const float *from = band->left + term * band->term_stride;
        __builtin_prefetch(from + 2 * BAND_ROWS, 0, 2);
#pragma GCC unroll 3
        for (size_t row = 0; row < rows; row += SHORT_TILE_ROWS)
            _mm_storeu_ps(to + term * BAND_ROWS + row, _mm_loadu_ps(from + row));
    }
    band->left = to;
    band->row_stride = 1;
    band->term_stride = BAND_ROWS;
}

/* Each kind of band has its own function, in which one or both strides are constants. In a single
 * function for all of them, the innermost loops run out of registers and lose up to a tenth. */
AVX2 NOINLINE static void multiply_full_in_place(struct product_block band)
{
    band.term_stride = band.parts = 1;
    multiply_full_band(&band);
}

AVX2 NOINLINE static void multiply_short_in_place(struct product_block band, size_t rows)
{
    band.term_stride = band.parts = 1;
    multiply_short_band(&band, rows);
}

AVX2 NOINLINE static void multiply_full_transposed(struct product_block band)
{
    float left[DEPTH * BAND_ROWS];
    copy_left(&band, BAND_ROWS, left);
    multiply_full_band(&band);
}

AVX2 NOINLINE static void multiply_short_transposed(struct product_block band, size_t rows)
{
    float left[DEPTH * BAND_ROWS];
    copy_left(&band, rows, left);
    multiply_short_band(&band, rows);
}

static void multiply_block(struct product_block band, size_t rows)
{
    bool is_transposed = band.term_stride > 1;
    for (; rows >= BAND_ROWS; rows -= BAND_ROWS) {
        (is_transposed ? multiply_full_transposed : multiply_full_in_place)(band);
        band.left += BAND_ROWS * band.row_stride;
        band.result += BAND_ROWS * band.result_stride;
    }
    if (rows > 0)
        (is_transposed ? multiply_short_transposed : multiply_short_in_place)(band, rows);
}

void product_kernel_multiply(struct product_block block, size_t rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        multiply_block(block, rows);
        block.left += rows * block.row_stride;
        block.result += rows * block.result_stride;
    }
}

/* With a multiple of 32 columns, every block has an even number of strips. */
bool product_kernel_fits(const struct product_shape *shape)
{
    return __builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma") &&
           shape->rows % SHORT_TILE_ROWS == 0 && shape->columns % (4 * LANES) == 0 &&
           shape->terms > 0;
}
#endif
