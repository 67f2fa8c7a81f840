/* test_product.c - every product has the bits of sgemm, whether sgemm or a kernel computes it. */
#include <check.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "apps/train/base/blas_core.h"
#include "apps/train/base/product.h"
#include "apps/train/base/product_kernel.h"
#include "apps/train/base/random.h"
#include "run_suite.h"

/* The kernel passes its trial for KERNEL_SHAPES shapes from FIRST_KERNEL_SHAPE on. They have one,
 * two and three blocks of terms, and every kind of last tile. */
enum { FIRST_KERNEL_SHAPE = 11, KERNEL_SHAPES = 10 };
static const struct product_shape shapes[] = {
    {35, 96, 1000, TRANSPOSED_NONE},  {37, 672, 449, TRANSPOSED_RIGHT},
    {101, 160, 901, TRANSPOSED_LEFT}, {785, 96, 53, TRANSPOSED_LEFT},
    {32, 256, 784, TRANSPOSED_NONE},  {29, 128, 321, TRANSPOSED_NONE},
    {9, 512, 639, TRANSPOSED_NONE},   {784, 256, 32, TRANSPOSED_LEFT},
    {15, 320, 640, TRANSPOSED_LEFT},  {787, 32, 513, TRANSPOSED_LEFT},
    {30000, 128, 1, TRANSPOSED_LEFT}, {128, 256, 784, TRANSPOSED_NONE},
    {4, 32, 7, TRANSPOSED_NONE},      {20, 1024, 639, TRANSPOSED_NONE},
    {24, 352, 1, TRANSPOSED_NONE},    {784, 256, 29, TRANSPOSED_LEFT},
    {8, 512, 321, TRANSPOSED_LEFT},   {36, 96, 640, TRANSPOSED_LEFT},
    {32, 256, 128, TRANSPOSED_RIGHT}, {20, 352, 331, TRANSPOSED_RIGHT},
    {20, 352, 40, TRANSPOSED_LEFT},   {128, 10, 29, TRANSPOSED_LEFT},
    {7, 256, 64, TRANSPOSED_NONE},    {32, 136, 64, TRANSPOSED_NONE},
    {32, 544, 320, TRANSPOSED_NONE},  {32, 10, 128, TRANSPOSED_NONE},
    {8, 32, 784, TRANSPOSED_NONE} /* On AVX-512, sgemm sums so small a product in one block. */};

static float *left, *right, *expected, *result;
static size_t result_count;

static float *draw(uint32_t stream, size_t count)
{
    float *values = malloc(count * sizeof *values);
    ck_assert_ptr_nonnull(values);
    random_uniform(7, stream, 1.0F, values, count);
    return values;
}

static struct product prepare(struct product_shape shape)
{
    int rows = (int)shape.rows, columns = (int)shape.columns, terms = (int)shape.terms;
    bool is_left = shape.transposed == TRANSPOSED_LEFT,
         is_right = shape.transposed == TRANSPOSED_RIGHT;
    result_count = shape.rows * shape.columns;
    left = draw(1, shape.rows * shape.terms);
    right = draw(2, shape.columns * shape.terms);
    result = draw(3, result_count);
    expected = calloc(result_count, sizeof *expected);
    cblas_sgemm(CblasRowMajor, is_left ? CblasTrans : CblasNoTrans,
                is_right ? CblasTrans : CblasNoTrans, rows, columns, terms, 1.0F, left,
                is_left ? rows : terms, right, is_right ? terms : columns, is_left ? 1.0F : 0.0F,
                expected, columns);
    return (struct product){shape, left, right, result, 1};
}

static void tear_down(void)
{
    free(left);
    free(right);
    free(expected);
    free(result);
}

START_TEST(a_product_has_the_bits_of_sgemm)
{
    const struct product product = prepare(shapes[_i]);
    struct multiplier *multiplier = multiplier_create();
    for (int time = 0; time < 2; time++) {
        product_compute(multiplier, &product);
        ck_assert_mem_eq(result, expected, result_count * sizeof *result);
    }
    multiplier_destroy(multiplier);
}
END_TEST

START_TEST(a_constant_factor_may_change_after_it_is_forgotten)
{
    const struct product product = prepare(shapes[_i]);
    struct multiplier *multiplier = multiplier_create();
    right[0] = -right[0];
    product_compute_constant(multiplier, &product);
    right[0] = -right[0];
    multiplier_forget(multiplier);
    for (int time = 0; time < 2; time++) {
        memset(result, 0, result_count * sizeof *result);
        product_compute_constant(multiplier, &product);
        ck_assert_mem_eq(result, expected, result_count * sizeof *result);
    }
    multiplier_destroy(multiplier);
}
END_TEST

/* Writes the sum of the products of `count` parts from `first` on. Each is computed alone. */
static void sum_singly(struct multiplier *multiplier, struct product_shape shape, size_t first,
                       size_t count, float *sum)
{
    if (count == 1) {
        product_compute(multiplier,
                        &(struct product){shape, left + first * shape.terms * shape.rows,
                                          right + first * shape.terms * shape.columns, sum, 1});
        return;
    }
    float *other = draw(4, result_count);
    sum_singly(multiplier, shape, first, count / 2, sum);
    sum_singly(multiplier, shape, first + count / 2, count / 2, other);
    for (size_t i = 0; i < result_count; i++)
        sum[i] += other[i];
    free(other);
}

START_TEST(several_parts_have_the_bits_of_single_ones)
{
    const struct product_shape shape = shapes[_i];
    struct multiplier *multiplier = multiplier_create();
    bool sums = shape.transposed == TRANSPOSED_LEFT;
    size_t most = sums ? multiplier_most_parts(multiplier, &shape) : 2;
    result_count = shape.rows * shape.columns;
    left = draw(1, most * shape.rows * shape.terms);
    right = draw(2, most * shape.columns * shape.terms);
    result = draw(3, 2 * result_count);
    expected = draw(4, 2 * result_count);
    for (size_t parts = 2; parts <= most; parts *= 2) {
        product_compute(multiplier, &(struct product){shape, left, right, result, parts});
        for (size_t i = 0; i < parts && !sums; i++)
            product_compute(multiplier,
                            &(struct product){shape, left + i * shape.rows * shape.terms, right,
                                              expected + i * result_count, 1});
        if (sums)
            sum_singly(multiplier, shape, 0, parts, expected);
        ck_assert_mem_eq(result, expected, (sums ? 1 : parts) * result_count * sizeof *result);
    }
    multiplier_destroy(multiplier);
}
END_TEST

static void check_kernel(const struct product *product)
{
    static float scratch[PRODUCT_SCRATCH_FLOATS];
    size_t wrong = 0;
    random_uniform(7, 5, 1.0F, result, result_count);
    product_kernel_run(product, scratch, RIGHT_COPY_BLOCKS);
    for (size_t i = 0; i < result_count; i++)
        wrong += !(fabsf(result[i] - expected[i]) <= 1e-3F);
    ck_assert_uint_eq(wrong, 0);
}

/* The tests above pass with a broken kernel too, because sgemm then takes over. */
START_TEST(the_kernel_multiplies_what_fits)
{
    const struct product product = prepare(shapes[_i]);
    if (product_kernel_fits(&product.shape))
        check_kernel(&product);
}
END_TEST

START_TEST(the_kernel_passes_its_trial)
{
    const struct product product = prepare(shapes[_i]);
    struct multiplier *multiplier = multiplier_create();
    ck_assert(multiplier_uses_kernel(multiplier, &product.shape));
    multiplier_destroy(multiplier);
}
END_TEST

/* Other versions of OpenBLAS may add in another order, and a kernel then fails its trial. */
static void add_trials(TCase *cases)
{
    if (strstr(openblas_get_config(), "0.3.29 ") && blas_core_is_zen())
        tcase_add_loop_test(cases, the_kernel_passes_its_trial, FIRST_KERNEL_SHAPE,
                            FIRST_KERNEL_SHAPE + KERNEL_SHAPES);
}

int main(void)
{
    Suite *suite = suite_create("train product");
    TCase *cases = tcase_create("product");
    openblas_set_num_threads(1);
    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, NULL, tear_down);
    tcase_add_loop_test(cases, a_product_has_the_bits_of_sgemm, 0, sizeof shapes / sizeof *shapes);
    tcase_add_loop_test(cases, a_constant_factor_may_change_after_it_is_forgotten, 0,
                        sizeof shapes / sizeof *shapes);
    tcase_add_loop_test(cases, several_parts_have_the_bits_of_single_ones, 0,
                        sizeof shapes / sizeof *shapes);
    tcase_add_loop_test(cases, the_kernel_multiplies_what_fits, 0, sizeof shapes / sizeof *shapes);
    add_trials(cases);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
