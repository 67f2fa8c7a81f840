/* product.c - see product.h. */
#include "product.h"

#include <stdlib.h>
#include <string.h>

#include "blas_core.h"
#include "pages.h"
#include "product_avx2.h"
#include "product_avx512.h"
#include "random.h"

/* Shapes beyond this number go to sgemm. */
enum { MAX_TRIALS = 64 };

/* With this much room for whole factors, a multiplier still fits one huge page. */
enum { KEPT_FLOATS = 3 << 17, MAX_KEPT = 8 };

struct kept_factor {
    const float *original;
    float *copy;
};

struct trial {
    struct product_shape shape;
    bool has_same_bits;
};

struct multiplier {
    float scratch[PRODUCT_AVX2_SCRATCH_FLOATS];
    float copies[KEPT_FLOATS];
    size_t copied_count; /* of the floats in `copies` */
    struct kept_factor kept[MAX_KEPT];
    int kept_count;
    struct trial trials[MAX_TRIALS];
    int trial_count;
};

struct multiplier *multiplier_create(void)
{
    return pages_allocate_zeroed(sizeof(struct multiplier));
}

/* memset clears the result faster than sgemm does with beta = 0. On cores other than Zen, beta also
 * selects kernels that round differently. A resumed task needs the same beta there as before. */
static void multiply_by_sgemm(const struct product *product)
{
    const struct product_shape *shape = &product->shape;
    int rows = (int)shape->rows, columns = (int)shape->columns, terms = (int)shape->terms;
    bool is_left = shape->transposed == TRANSPOSED_LEFT;
    bool is_right = shape->transposed == TRANSPOSED_RIGHT;
    bool clears = is_left || blas_core_is_zen();
    if (clears)
        memset(product->result, 0, shape->rows * shape->columns * sizeof(float));
    cblas_sgemm(CblasRowMajor, is_left ? CblasTrans : CblasNoTrans,
                is_right ? CblasTrans : CblasNoTrans, rows, columns, terms, 1.0F, product->left,
                is_left ? rows : terms, product->right, is_right ? terms : columns,
                clears ? 1.0F : 0.0F, product->result, columns);
}

static bool fits_kernel(const struct product_shape *shape)
{
    return blas_core_is_zen() ? product_avx2_fits(shape) : product_avx512_fits(shape);
}

static void multiply_by_kernel(struct multiplier *multiplier, const struct product *product)
{
    if (blas_core_is_zen())
        product_avx2(product, multiplier->scratch, RIGHT_COPY_BLOCKS);
    else
        product_avx512(product);
}

/* Both factors are read from the same random numbers. Returns false if memory is short. */
static bool has_same_bits(struct multiplier *multiplier, struct product_shape shape)
{
    size_t count = shape.terms * (shape.rows > shape.columns ? shape.rows : shape.columns);
    size_t result_count = shape.rows * shape.columns;
    float *factors = malloc((count + 2 * result_count) * sizeof *factors);
    if (!factors)
        return false;
    float *expected = factors + count, *found = expected + result_count;
    random_uniform(0, 0, 1.0F, factors, count);
    multiply_by_sgemm(&(struct product){shape, factors, factors, expected});
    multiply_by_kernel(multiplier, &(struct product){shape, factors, factors, found});
    bool is_same = memcmp(expected, found, result_count * sizeof *found) == 0;
    free(factors);
    return is_same;
}

static bool is_same_shape(const struct product_shape *a, const struct product_shape *b)
{
    return a->rows == b->rows && a->columns == b->columns && a->terms == b->terms &&
           a->transposed == b->transposed;
}

bool multiplier_uses_kernel(struct multiplier *multiplier, const struct product_shape *shape)
{
    if (!fits_kernel(shape) || openblas_get_num_threads() > 1)
        return false;
    for (int i = 0; i < multiplier->trial_count; i++)
        if (is_same_shape(&multiplier->trials[i].shape, shape))
            return multiplier->trials[i].has_same_bits;
    if (multiplier->trial_count == MAX_TRIALS)
        return false;
    const struct trial trial = {*shape, has_same_bits(multiplier, *shape)};
    multiplier->trials[multiplier->trial_count++] = trial;
    return trial.has_same_bits;
}

void product_compute(struct multiplier *multiplier, const struct product *product)
{
    if (multiplier_uses_kernel(multiplier, &product->shape))
        multiply_by_kernel(multiplier, product);
    else
        multiply_by_sgemm(product);
}

static float *find_copy(const struct multiplier *multiplier, const float *original)
{
    for (int i = 0; i < multiplier->kept_count; i++)
        if (multiplier->kept[i].original == original)
            return multiplier->kept[i].copy;
    return NULL;
}

/* Returns NULL if there is no room. */
static float *reserve_copy(struct multiplier *multiplier, const struct product *product)
{
    size_t count = product->shape.terms * product->shape.columns;
    if (multiplier->kept_count == MAX_KEPT || count > KEPT_FLOATS - multiplier->copied_count)
        return NULL;
    float *copy = multiplier->copies + multiplier->copied_count;
    multiplier->kept[multiplier->kept_count++] = (struct kept_factor){product->right, copy};
    multiplier->copied_count += count;
    return copy;
}

/* Only the AVX2 kernel copies its right factor. */
void product_compute_constant(struct multiplier *multiplier, const struct product *product)
{
    bool copies = blas_core_is_zen() && multiplier_uses_kernel(multiplier, &product->shape);
    float *copy = copies ? find_copy(multiplier, product->right) : NULL;
    if (copy)
        product_avx2(product, copy, RIGHT_COPY_KEPT);
    else if (copies && (copy = reserve_copy(multiplier, product)) != NULL)
        product_avx2(product, copy, RIGHT_COPY_WHOLE);
    else
        product_compute(multiplier, product);
}

void multiplier_forget(struct multiplier *multiplier)
{
    multiplier->kept_count = 0;
    multiplier->copied_count = 0;
}
