/* test_storage.c - where the copies of a task's state go. */
#include <check.h>

#include "core/storage.h"
#include "run_suite.h"

static enum storage_plan first_plan(int64_t others_bytes, int64_t local_bytes, int64_t disk_bytes)
{
    const struct storage_host host = {200, others_bytes, {local_bytes, disk_bytes}, {0}};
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

START_TEST(a_failed_write_rules_out_its_tier)
{
    const struct storage_host host = {200, 200, {400, 400}, {0}};
    int64_t objections[STORAGE_PLAN_COUNT];
    storage_object(&host, STORAGE_ALL_LOCAL, false, 7, objections);
    ck_assert_int_eq(storage_choose(STORAGE_ALL_LOCAL, objections), STORAGE_ALL_LOCAL);
    ck_assert_int_eq(storage_choose(STORAGE_OWN_ONLY, objections), STORAGE_OWN_ONLY);
    storage_object(&host, STORAGE_ALL_LOCAL, true, 7, objections);
    ck_assert_int_eq(storage_choose(STORAGE_ALL_LOCAL, objections), STORAGE_ALL_ON_DISK);
}
END_TEST

START_TEST(a_further_copy_leaves_room_for_the_sets)
{
    struct storage_host host = {200, 200, {500, 0}, {100, 0}};
    ck_assert_int_eq(storage_spare_bytes(&host, STORAGE_ALL_LOCAL, STORAGE_LOCAL), 100);
    host.held_bytes[STORAGE_LOCAL] = 450;
    ck_assert_int_eq(storage_spare_bytes(&host, STORAGE_ALL_LOCAL, STORAGE_LOCAL), 50);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("storage");
    TCase *tests = tcase_create("storage");
    tcase_add_test(tests, each_plan_has_its_room);
    tcase_add_test(tests, a_host_that_is_over_its_limit_still_has_a_plan);
    tcase_add_test(tests, the_peak_of_the_script_stays_free);
    tcase_add_test(tests, a_failed_write_rules_out_its_tier);
    tcase_add_test(tests, a_further_copy_leaves_room_for_the_sets);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
