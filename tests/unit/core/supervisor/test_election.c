/* test_election.c - when an orphan runs for a term. tests/sim/launchers.c plays whole elections. */
#include <check.h>

#include "core/supervisor/election.h"
#include "run_suite.h"

static const struct lease unrenewed = {.term = 1, .lineage = 1, .state = LEASE_WAITING};

/* Returns how many looks leave the orphan waiting, behind one that came after `gap_s`. */
static int count_waits(double gap_s)
{
    struct election election = {.detect_s = 5, .term = 1, .lineage = 1};
    double look_s = election_look_s(&election);
    int count = 0;
    ck_assert_int_eq(election_step(&election, &unrenewed, look_s), ELECTION_WAIT);
    if (gap_s > 0)
        ck_assert_int_eq(election_step(&election, &unrenewed, gap_s), ELECTION_WAIT);
    while (count < 100 && election_step(&election, &unrenewed, look_s) == ELECTION_WAIT)
        count++;
    return count;
}

START_TEST(a_hung_file_server_costs_the_launcher_none_of_its_time)
{
    ck_assert_int_eq(count_waits(0), 5);
    ck_assert_int_eq(count_waits(10), 5);
}
END_TEST

START_TEST(a_slow_look_counts)
{
    ck_assert_int_eq(count_waits(1), 2);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("election");
    TCase *tests = tcase_create("election");
    tcase_add_test(tests, a_hung_file_server_costs_the_launcher_none_of_its_time);
    tcase_add_test(tests, a_slow_look_counts);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
