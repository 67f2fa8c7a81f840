/* test_demand.c - what a growing task asks of the batch system. */
#include <check.h>

#include "core/supervisor/demand.h"
#include "run_suite.h"

enum { NOW_S = 10000, SOON_S = NOW_S + 600, LATE_S = NOW_S + 9000 };

static const struct {
    struct node_range range;
    struct demand_queue queue;
    struct demand expected;
} rows[] = {
    /* Missing nodes are asked for once, and only so many at a time. */
    {{2, 8}, {2, {{1, 3, false, 0, LATE_S}, {2, 1, true, 0, 0}}}, {.submits = 4}},
    {{2, 100}, {1, {{1, 2, false, 0, 0}}}, {.submits = DEMAND_MAX_PENDING}},
    {{2, 3}, {1, {{1, 3, false, 0, LATE_S}}}, {.submits = 0}},
    /* A requeued job would exceed the maximum. */
    {{2, 3}, {2, {{1, 3, true, 0, 0}, {2, 1, false, 0, 0}}}, {.cancels = 1}},
    {{2, 3}, {2, {{1, 3, false, 0, 0}, {2, 1, true, 0, 0}}}, {.cancels = 2}},
    /* Nodes are exchanged one at a time, never below the minimum, and until the minimum lasts. */
    {{2, 3}, {1, {{1, 3, false, 0, SOON_S}}}, {.makes_room = true}},
    {{2, 3}, {2, {{1, 2, false, 0, SOON_S}, {2, 1, true, 0, 0}}}, {.makes_room = false}},
    {{3, 3}, {1, {{1, 3, false, 0, SOON_S}}}, {.makes_room = false}},
    {{1, 3}, {2, {{1, 2, false, 0, SOON_S}, {2, 1, false, NOW_S, SOON_S}}}, {.makes_room = false}},
};

START_TEST(plans_as_the_row_says)
{
    struct demand demand = demand_plan(&rows[_i].queue, rows[_i].range, NOW_S);
    ck_assert_uint_eq(demand.submits, rows[_i].expected.submits);
    ck_assert_uint_eq(demand.cancels, rows[_i].expected.cancels);
    ck_assert(demand.makes_room == rows[_i].expected.makes_room);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("demand");
    TCase *tests = tcase_create("demand");
    tcase_add_loop_test(tests, plans_as_the_row_says, 0, sizeof rows / sizeof *rows);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
