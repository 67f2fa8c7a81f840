/* test_storage.c - where the copies of a script's state go. */
#include <check.h>

#include "core/storage.h"
#include "run_suite.h"

static enum storage_plan first_plan(int64_t others_bytes, int64_t local_bytes, int64_t disk_bytes)
{
    const struct storage_host host = {200, others_bytes, {local_bytes, disk_bytes}};
    enum storage_plan plan = 0;
    while (!storage_fits(&host, plan))
        plan++;
    return plan;
}

START_TEST(each_plan_has_its_room)
{
    ck_assert_int_eq(first_plan(200, 400, 0), STORAGE_ALL_LOCAL);
    ck_assert_int_eq(first_plan(200, 399, 200), STORAGE_OTHERS_ON_DISK);
    ck_assert_int_eq(first_plan(200, 199, 400), STORAGE_ALL_ON_DISK);
    ck_assert_int_eq(first_plan(200, 399, 199), STORAGE_OWN_ONLY);
    ck_assert_int_eq(first_plan(200, 199, 399), STORAGE_CHECKPOINTS_ONLY);
}
END_TEST

START_TEST(a_host_that_is_over_its_limit_still_has_a_plan)
{
    ck_assert_int_eq(first_plan(0, -50, 200), STORAGE_ALL_ON_DISK);
    ck_assert_int_eq(first_plan(0, -50, 0), STORAGE_CHECKPOINTS_ONLY);
}
END_TEST

START_TEST(the_peak_of_the_script_stays_free)
{
    const int64_t gb = 1 << 30, reserve = storage_reserve_bytes(30 * gb);
    ck_assert_int_gt(reserve, 3 * gb);
    ck_assert_int_eq(storage_free_memory_bytes(50 * gb, 10 * gb, 30 * gb), 30 * gb - reserve);
    ck_assert_int_eq(storage_free_memory_bytes(50 * gb, 30 * gb, 0), 50 * gb - reserve);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("storage");
    TCase *tests = tcase_create("storage");
    tcase_add_test(tests, each_plan_has_its_room);
    tcase_add_test(tests, a_host_that_is_over_its_limit_still_has_a_plan);
    tcase_add_test(tests, the_peak_of_the_script_stays_free);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
