/* test_cadence.c - when sharded state is copied after each step. */
#include <check.h>

#include "core/cadence.h"
#include "run_suite.h"

enum { STEP_NS = 1000000, PERCENT_NS = STEP_NS / 100 };

/* Returns after how many steps at this cost the copies no longer follow each step, up to `most`. */
static int steps_kept(struct cadence *cadence, int64_t work_ns, int most)
{
    const struct cadence_sample sample = {.step_ns = STEP_NS, .work_ns = work_ns};
    int steps = 0;
    while (steps < most && !cadence_judge(cadence, &sample) && cadence->is_each_step)
        steps++;
    return steps;
}

START_TEST(auto_spends_at_most_five_percent)
{
    struct cadence cadence = cadence_begin(CADENCE_AUTO);
    ck_assert_int_eq(steps_kept(&cadence, 5 * PERCENT_NS, 1000), 1000);
    ck_assert_int_eq(steps_kept(&cadence, 6 * PERCENT_NS, 1000), 25);
    ck_assert_int_eq(steps_kept(&cadence, 4 * PERCENT_NS, 1000), 0); /* too near to begin again */
    ck_assert_int_eq(steps_kept(&cadence, 3 * PERCENT_NS, 1000), 1000);
    ck_assert_int_eq(steps_kept(&cadence, 60 * PERCENT_NS, 1000), 1); /* one slow write */
}
END_TEST

START_TEST(auto_waits_only_while_it_has_credit)
{
    struct cadence cadence = cadence_begin(CADENCE_AUTO);
    struct cadence_sample sample = {
        .step_ns = STEP_NS, .waited_ns = 29 * PERCENT_NS, .is_under_way = true};
    ck_assert(cadence_judge(&cadence, &sample) && cadence_judge(&cadence, &sample));
    sample.waited_ns = 31 * PERCENT_NS;
    ck_assert(!cadence_judge(&cadence, &sample) && !cadence.is_each_step);
    sample = (struct cadence_sample){.step_ns = STEP_NS, .transfer_ns = 105 * PERCENT_NS};
    ck_assert(!cadence_judge(&cadence, &sample) && !cadence.is_each_step);
    sample.transfer_ns = STEP_NS;
    ck_assert(!cadence_judge(&cadence, &sample) && cadence.is_each_step);
}
END_TEST

START_TEST(a_number_holds_at_any_cost_until_a_copy_fails)
{
    struct cadence cadence = cadence_begin(2);
    struct cadence_sample sample = {.step_ns = 1, .waited_ns = STEP_NS, .is_under_way = true};
    ck_assert_int_eq(steps_kept(&cadence, 900 * PERCENT_NS, 100), 100);
    ck_assert(cadence_judge(&cadence, &sample));
    sample = (struct cadence_sample){.step_ns = 1, .has_failed = true};
    ck_assert(!cadence_judge(&cadence, &sample) && !cadence.is_each_step);
    sample = (struct cadence_sample){.step_ns = 1, .is_under_way = true};
    ck_assert(!cadence_judge(&cadence, &sample) && !cadence.is_each_step);
    ck_assert_int_eq(steps_kept(&cadence, 900 * PERCENT_NS, 100), 100);
}
END_TEST

START_TEST(zero_never_copies_each_step)
{
    struct cadence cadence = cadence_begin(0);
    ck_assert(!cadence.is_each_step);
    ck_assert_int_eq(steps_kept(&cadence, 0, 10), 0);
}
END_TEST

static int64_t interval_s(int64_t standstill_ms, int64_t processor_s, int64_t transfer_s,
                          double idle_cores)
{
    const int64_t second_ns = 1000000000;
    const struct cadence_costs costs = {standstill_ms * 1000000, processor_s * second_ns,
                                        transfer_s * second_ns, idle_cores};
    return (cadence_interval_ns(&costs, 0) + second_ns / 2) / second_ns;
}

START_TEST(only_the_standstill_has_one_percent)
{
    ck_assert_int_eq(interval_s(500, 20, 20, 8), 50); /* 40 GB, written at 2 GB/s */
    ck_assert_int_eq(interval_s(100, 30, 0, 8), 60);
    ck_assert_int_eq(interval_s(100, 1, 40, 8), 80);
}
END_TEST

START_TEST(busy_cores_make_the_background_a_standstill)
{
    ck_assert_int_eq(interval_s(100, 2, 0, 0), 200);
    ck_assert_int_eq(interval_s(100, 2, 0, -3), 200);
    ck_assert_int_eq(interval_s(100, 2, 0, 0.2), 20);
}
END_TEST

START_TEST(frequent_failures_bring_more_copies)
{
    const int64_t second_ns = 1000000000;
    struct cadence_costs costs = {2 * second_ns, 6 * second_ns, 0, 1};
    ck_assert_int_eq(cadence_interval_ns(&costs, 86400 * second_ns), 200 * second_ns);
    ck_assert_int_eq(cadence_interval_ns(&costs, 100 * second_ns), 20 * second_ns);
    ck_assert_int_eq(cadence_interval_ns(&costs, second_ns), 12 * second_ns);
    costs.idle_cores = 0; /* The processor's time delays the training, too. */
    ck_assert_int_eq(cadence_interval_ns(&costs, 100 * second_ns) / second_ns, 39);
    costs.transfer_ns = 30 * second_ns;
    ck_assert_int_eq(cadence_interval_ns(&costs, 100 * second_ns), 60 * second_ns);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cadence");
    TCase *tests = tcase_create("cadence");
    tcase_add_test(tests, auto_spends_at_most_five_percent);
    tcase_add_test(tests, auto_waits_only_while_it_has_credit);
    tcase_add_test(tests, a_number_holds_at_any_cost_until_a_copy_fails);
    tcase_add_test(tests, zero_never_copies_each_step);
    tcase_add_test(tests, only_the_standstill_has_one_percent);
    tcase_add_test(tests, busy_cores_make_the_background_a_standstill);
    tcase_add_test(tests, frequent_failures_bring_more_copies);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
