/* test_blame.c - which evidence takes a host or a GPU out of a task with four hosts. */
#include <check.h>
#include <string.h>

#include "core/blame.h"
#include "run_suite.h"

static struct blame blame;
static double now_s;

static void forget(void)
{
    memset(&blame, 0, sizeof blame);
}

static bool convicts(enum evidence_kind kind, uint32_t host, int32_t gpu, int64_t step)
{
    const struct suspect *suspect =
        blame_add(&blame, &(struct evidence){kind, host, gpu, step, 3, now_s += 0.01});
    return suspect && blame_convicts(&blame, suspect, 4);
}

START_TEST(tolerates_one_failure_of_each_gpu)
{
    ck_assert(!convicts(EVIDENCE_FAILURE, 1, 0, 10));
    ck_assert(!convicts(EVIDENCE_FAILURE, 1, 0, 10)); /* the same cause */
    ck_assert(!convicts(EVIDENCE_FAILURE, 1, 1, 11));
    ck_assert(convicts(EVIDENCE_FAILURE, 1, 0, 12));
}
END_TEST

START_TEST(forgets_with_good_work)
{
    for (int hour = 0; hour < 100; hour += 2) {
        ck_assert(!convicts(EVIDENCE_FAILURE, 1, BLAME_WHOLE_HOST, hour));
        for (int second = 0; second < 7200; second++)
            blame_fade(&blame, 1);
    }
}
END_TEST

START_TEST(blames_nobody_for_a_deadly_subtask)
{
    for (uint32_t host = 0; host < 3; host++)
        convicts(EVIDENCE_FAILURE, host, BLAME_WHOLE_HOST, 10);
    for (uint32_t i = 0; i < blame.used; i++)
        ck_assert_uint_eq(blame.suspects[i].count, 0);
    ck_assert(!convicts(EVIDENCE_FAILURE, 0, BLAME_WHOLE_HOST, 11));
}
END_TEST

START_TEST(asks_another_host_before_a_subtask_is_deadly)
{
    struct evidence failure = {.kind = EVIDENCE_FAILURE, .step = 10, .subtask = 3};
    for (int count = 1; count <= 4; count++) {
        struct opinion opinion = blame_add_opinion(&blame.opinions, &failure);
        ck_assert(!blame_is_deadly(opinion, 4));
        ck_assert(blame_is_deadly(opinion, 1) == (count >= 3));
    }
    failure.host = 1;
    ck_assert(blame_is_deadly(blame_add_opinion(&blame.opinions, &failure), 4));
    failure.step++;
    ck_assert(!blame_is_deadly(blame_add_opinion(&blame.opinions, &failure), 4));
}
END_TEST

START_TEST(evicts_only_a_host_that_stands_out)
{
    for (uint32_t i = 0; i < 40; i++)
        ck_assert(!convicts(EVIDENCE_FAILURE, i % 4, BLAME_WHOLE_HOST, i));
    ck_assert(!convicts(EVIDENCE_FAILURE, 2, BLAME_WHOLE_HOST, 50));
    ck_assert(convicts(EVIDENCE_FAILURE, 2, BLAME_WHOLE_HOST, 51));
    ck_assert(convicts(EVIDENCE_PROOF, 3, BLAME_WHOLE_HOST, 52));
}
END_TEST

START_TEST(blames_no_host_for_kills_for_memory)
{
    ck_assert(!convicts(EVIDENCE_FAILURE, 2, BLAME_WHOLE_HOST, 0));
    for (int step = 1; step < 10; step++) {
        ck_assert(!convicts(EVIDENCE_EARLY_KILL, 1, BLAME_WHOLE_HOST, step));
        for (uint32_t report = 0; report < 4; report++)
            blame_excuse_kill(&blame, 1 + report % 2, 0);
    }
    ck_assert(convicts(EVIDENCE_FAILURE, 2, BLAME_WHOLE_HOST, 10));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core_blame");
    TCase *tests = tcase_create("blame");
    tcase_add_checked_fixture(tests, forget, NULL);
    tcase_add_test(tests, tolerates_one_failure_of_each_gpu);
    tcase_add_test(tests, forgets_with_good_work);
    tcase_add_test(tests, blames_nobody_for_a_deadly_subtask);
    tcase_add_test(tests, asks_another_host_before_a_subtask_is_deadly);
    tcase_add_test(tests, evicts_only_a_host_that_stands_out);
    tcase_add_test(tests, blames_no_host_for_kills_for_memory);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
