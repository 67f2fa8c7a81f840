/* test_bell.c - a ring ends the sleep of the process that it names, and of no other. */
#include <unistd.h>

#include "run_suite.h"
#include "runtime/member/bell.h"

enum { RINGER = 1, SLEEPER = 2, SHORT_NS = 1000000 };

static struct bell ringer, sleeper;

static void set_up(void)
{
    bell_open(&ringer, (uint64_t)getpid(), RINGER);
    bell_open(&sleeper, (uint64_t)getpid(), SLEEPER);
}

static void tear_down(void)
{
    bell_close(&ringer);
    bell_close(&sleeper);
}

START_TEST(many_rings_never_block_and_wake_once)
{
    for (int i = 0; i < 1000; i++)
        bell_ring(&ringer, SLEEPER);
    ck_assert(bell_sleep(&sleeper, SHORT_NS));
    sleeper.alert_until_ns = 0;
    ck_assert(!bell_sleep(&sleeper, SHORT_NS));
}
END_TEST

START_TEST(ignores_other_processes_and_runs)
{
    bell_ring(&ringer, SLEEPER + 1);
    ringer.run = ~ringer.run;
    bell_ring(&ringer, SLEEPER);
    ck_assert(!bell_sleep(&sleeper, SHORT_NS));
}
END_TEST

START_TEST(only_sleeps_if_its_name_is_taken)
{
    struct bell second;
    bell_open(&second, sleeper.run, SLEEPER);
    bell_ring(&ringer, SLEEPER);
    ck_assert(!second.is_open);
    ck_assert(!bell_sleep(&second, SHORT_NS));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("bell");
    TCase *test = tcase_create("all");
    tcase_add_checked_fixture(test, set_up, tear_down);
    tcase_add_test(test, many_rings_never_block_and_wake_once);
    tcase_add_test(test, ignores_other_processes_and_runs);
    tcase_add_test(test, only_sleeps_if_its_name_is_taken);
    suite_add_tcase(suite, test);
    return run_suite(suite);
}
