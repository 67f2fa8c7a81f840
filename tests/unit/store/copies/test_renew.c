/* test_renew.c - a local copy that somebody removed while its owner lives. */
#include <limits.h>

#include "local_fixture.h"
#include "run_suite.h"

static void commit(struct local *local, int64_t step)
{
    for (uint32_t i = 0; i < ARRAYS; i++)
        fill(local_next(local, i), i, pattern_step(i, step));
    local_commit(local, 1, step);
}

static void remove_copies(void)
{
    char command[PATH_MAX];
    snprintf(command, sizeof command, "rm -rf '%s'/onward-*", scratch);
    ck_assert_int_eq(system(command), 0);
}

/* The addresses of the slots stay: the program has them. */
START_TEST(is_written_again)
{
    struct local *local;
    struct local_id id = id_of(1);
    ck_ok(local_create(&id, &local, &failure));
    commit(local, 0);
    ck_assert(!local_is_removed(local));
    const void *before = local_current(local, 0);
    remove_copies();
    ck_assert(local_is_removed(local));
    ck_assert_ptr_null(find(2));
    ck_ok(local_renew(local, &id, &failure));
    ck_assert(!local_is_removed(local));
    ck_assert_ptr_eq(local_current(local, 0), before);
    for (int64_t step = 0; step < 3; step++) {
        if (step > 0)
            commit(local, step);
        struct local_copy *copy = find(2);
        ck_assert_ptr_nonnull(copy);
        ck_assert_int_eq(local_copy_id(copy).step, step);
        check_content(copy);
        local_forget(copy);
    }
    local_close(local);
}
END_TEST

START_TEST(is_given_up_where_there_is_no_place)
{
    struct local *local;
    struct local_id id = id_of(1);
    ck_ok(local_create(&id, &local, &failure));
    commit(local, 0);
    remove_copies();
    id.place.directory = "/nowhere";
    ck_assert_int_ne(local_renew(local, &id, &failure), ONWARD_OK);
    ck_assert(!local_is_removed(local)); /* nobody tries again */
    commit(local, 1);
    local_close(local);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("renew");
    TCase *tests = tcase_create("renew");
    tcase_add_checked_fixture(tests, make_scratch, remove_scratch);
    tcase_add_test(tests, is_written_again);
    tcase_add_test(tests, is_given_up_where_there_is_no_place);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
