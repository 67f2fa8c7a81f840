/* test_yielding.c - the test's own variables stand for the hook of Open MPI, and for the clock. */
#include "base/clock.h"
#include "mpi/yielding.h"
#include "run_suite.h"

static int yields;
static int64_t now_ns;

int64_t clock_ns(void)
{
    return now_ns;
}

static void count_yield(void)
{
    yields++;
}

__attribute__((visibility("default"))) void (*opal_threads_pthreads_yield_fn)(void) = count_yield;

static int count_yields_in_wait(bool is_crowded, int64_t round_ns)
{
    yields = 0;
    yielding_expect_crowd(is_crowded);
    for (int round = 0; round < 1000; round++) {
        now_ns += round_ns;
        opal_threads_pthreads_yield_fn();
    }
    return yields;
}

START_TEST(yields_in_each_round_only_in_a_crowd)
{
    ck_assert_int_eq(count_yields_in_wait(false, 50), 5);
    ck_assert_int_eq(count_yields_in_wait(false, 2000), 200);
    ck_assert_int_eq(count_yields_in_wait(true, 50), 1000);
    ck_assert_int_eq(count_yields_in_wait(false, 2000), 200);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("yielding");
    TCase *test = tcase_create("all");
    tcase_add_test(test, yields_in_each_round_only_in_a_crowd);
    suite_add_tcase(suite, test);
    return run_suite(suite);
}
