/* product.c - see product.h. */
#include "apps/train/base/product.h"

#include <stdlib.h>
#include <string.h>

#include "apps/train/base/blas_core.h"
#include "apps/train/base/pairwise.h"
#include "apps/train/base/product_kernel.h"
#include "apps/train/base/random.h"
#include "base/pages.h"

/* Shapes beyond this number go to sgemm. */
enum { MAX_TRIALS = 64 };

/* A multiplier's memory holds the scratch, and behind it the copies of whole factors. */
enum { MAX_KEPT = 16 };
enum { KEPT_FLOATS = MULTIPLIER_BYTES / sizeof(float) - PRODUCT_SCRATCH_FLOATS };

struct kept_factor {
    const float *original;
    enum transposed transposed;
    float *copy;
};

struct trial {
    struct product_shape shape;
    bool has_same_bits;
};

struct multiplier {
    float *scratch, *copies;
    size_t copied_count; /* of the floats in `copies` */
    struct kept_factor kept[MAX_KEPT];
    int kept_count;
    struct trial trials[MAX_TRIALS];
    int trial_count;
};

/* The scratch is not cleared, so it takes no memory where it is never used. */
struct multiplier *multiplier_create(void)
{
    struct multiplier *multiplier = calloc(1, sizeof *multiplier);
    if (multiplier && (multiplier->scratch = pages_allocate(MULTIPLIER_BYTES)) != NULL) {
        multiplier->copies = multiplier->scratch + PRODUCT_SCRATCH_FLOATS;
        return multiplier;
    }
    free(multiplier);
    return NULL;
}

void multiplier_destroy(struct multiplier *multiplier)
{
    if (multiplier)
        free(multiplier->scratch);
    free(multiplier);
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

static void multiply_by_kernel(struct multiplier *multiplier, const struct product *product)
{
    product_kernel_run(product, multiplier->scratch, RIGHT_COPY_BLOCKS);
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
    multiply_by_sgemm(&(struct product){shape, factors, factors, expected, 1});
    multiply_by_kernel(multiplier, &(struct product){shape, factors, factors, found, 1});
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
    if (!blas_core_is_zen() || !product_kernel_fits(shape) || openblas_get_num_threads() > 1)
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

size_t multiplier_most_parts(struct multiplier *multiplier, const struct product_shape *shape)
{
    size_t most = multiplier_uses_kernel(multiplier, shape)
                      ? PRODUCT_BLOCK_TERMS / shape->terms
                      : PRODUCT_SCRATCH_FLOATS / (shape->rows * shape->columns);
    return most < 1 ? 1 : most < PRODUCT_MAX_PARTS ? most : PRODUCT_MAX_PARTS;
}

static void multiply_part_by_part(struct multiplier *multiplier, const struct product *product)
{
    const struct product_shape *shape = &product->shape;
    size_t result_count = shape->rows * shape->columns;
    bool sums = shape->transposed == TRANSPOSED_LEFT && product->parts > 1;
    for (size_t i = 0; i < product->parts; i++) {
        const struct product part = {
            *shape, product->left + i * shape->rows * shape->terms,
            product->right + (sums ? i * shape->terms * shape->columns : 0),
            (sums ? multiplier->scratch : product->result) + i * result_count, 1};
        multiply_by_sgemm(&part);
    }
    if (sums)
        pairwise_sum(product->result, multiplier->scratch, product->parts, result_count);
}

void product_compute(struct multiplier *multiplier, const struct product *product)
{
    if (multiplier_uses_kernel(multiplier, &product->shape))
        multiply_by_kernel(multiplier, product);
    else
        multiply_part_by_part(multiplier, product);
}

static float *find_copy(const struct multiplier *multiplier, const struct product *product)
{
    for (int i = 0; i < multiplier->kept_count; i++)
        if (multiplier->kept[i].original == product->right &&
            multiplier->kept[i].transposed == product->shape.transposed)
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
    multiplier->kept[multiplier->kept_count++] =
        (struct kept_factor){product->right, product->shape.transposed, copy};
    multiplier->copied_count += count;
    return copy;
}

void product_compute_constant(struct multiplier *multiplier, const struct product *product)
{
    bool copies = multiplier_uses_kernel(multiplier, &product->shape);
    float *copy = copies ? find_copy(multiplier, product) : NULL;
    if (copy)
        product_kernel_run(product, copy, RIGHT_COPY_KEPT);
    else if (copies && (copy = reserve_copy(multiplier, product)) != NULL)
        product_kernel_run(product, copy, RIGHT_COPY_WHOLE);
    else
        product_compute(multiplier, product);
}

void multiplier_forget(struct multiplier *multiplier)
{
    multiplier->kept_count = 0;
    multiplier->copied_count = 0;
}
