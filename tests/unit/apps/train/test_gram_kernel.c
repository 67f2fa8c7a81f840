/* test_gram_kernel.c - each worker's columns get the bits of dsyrk, and nothing else is written. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "apps/train/base/blas_core.h"
#include "apps/train/base/random.h"
#include "apps/train/ridge/gram_kernel.h"
#include "run_suite.h"

/* The numbers of terms leave every remainder for a tile. Targets follow the terms in each row. */
enum { LEAST_TERMS = 257, REMAINDERS = 12, TARGETS = 3, BLOCK = 32, MOST_WORKERS = 3 };
enum { MOST_TERMS = LEAST_TERMS + REMAINDERS, SAMPLES = BLAS_ZEN_DGEMM_DEPTH };

static double z[SAMPLES * (MOST_TERMS + TARGETS)];
static double before[MOST_TERMS * MOST_TERMS], expected[MOST_TERMS * MOST_TERMS];

static void prepare(uint64_t terms)
{
    random_normal(1, 0, 1.0, z, sizeof z / sizeof *z);
    for (uint64_t i = 0; i < SAMPLES; i++)
        z[i * (terms + TARGETS) + terms - 1] = 1.0;
    random_normal(1, 1, 1.0, before, terms * terms);
    memcpy(expected, before, sizeof expected);
    cblas_dsyrk(CblasColMajor, CblasLower, CblasNoTrans, (int)terms, SAMPLES, 1.0, z,
                (int)terms + TARGETS, 1.0, expected, (int)terms);
}

/* The part is allocated at its exact size, so that the sanitizers see a write behind it. */
static void check_worker(struct gram_kernel *kernel, const struct blocks *columns)
{
    uint64_t terms = columns->extent, count = blocks_count(columns), bytes = terms * sizeof(double);
    double *part = malloc(count * bytes);
    ck_assert_ptr_nonnull(part);
    for (uint64_t j = 0; j < count; j++)
        memcpy(part + j * terms, before + blocks_global(columns, j) * terms, bytes);
    gram_kernel_add(kernel, z, terms + TARGETS, columns, part);
    for (uint64_t j = 0; j < count; j++)
        ck_assert(memcmp(part + j * terms, expected + blocks_global(columns, j) * terms, bytes) ==
                  0);
    free(part);
}

START_TEST(each_worker_gets_the_bits_of_dsyrk)
{
    uint64_t terms = LEAST_TERMS + (uint64_t)_i;
    struct gram_kernel *kernel = gram_kernel_create(terms);
    ck_assert_ptr_nonnull(kernel);
    prepare(terms);
    for (uint64_t size = 1; size <= MOST_WORKERS; size++)
        for (uint64_t rank = 0; rank < size; rank++)
            check_worker(kernel, &(struct blocks){terms, BLOCK, rank, size});
    gram_kernel_destroy(kernel);
}
END_TEST

START_TEST(blas_with_threads_keeps_the_work)
{
    openblas_set_num_threads(2);
    if (openblas_get_num_threads() > 1)
        ck_assert_ptr_null(gram_kernel_create(LEAST_TERMS));
    openblas_set_num_threads(1);
}
END_TEST

/* Other versions of OpenBLAS may add in another order, and the kernel then fails its trial. */
int main(void)
{
    Suite *suite = suite_create("train gram kernel");
    TCase *cases = tcase_create("gram kernel");
    openblas_set_num_threads(1);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, blas_with_threads_keeps_the_work);
    if (strstr(openblas_get_config(), "0.3.29 ") && blas_core_is_zen())
        tcase_add_loop_test(cases, each_worker_gets_the_bits_of_dsyrk, 0, REMAINDERS);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
