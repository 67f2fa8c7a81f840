/* test_spawned.c - a spawned process gets the spawner's environment, but for what MPI set for that
 * one alone; and the library, which reads it again, only its own settings. */
#include <check.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/spawned.h"
#include "run_suite.h"

START_TEST(hands_down)
{
    char path[] = "/tmp/onward-spawned.XXXXXX";
    struct error error;
    close(mkstemp(path));
    setenv("ONWARD_TASK", "spawner", 1);
    setenv("OTHER", "spawner", 1);
    setenv("PMIX_RANK", "7", 1);
    ck_assert_int_eq(spawned_write(path, 0, "the/key", &error), ONWARD_OK);
    setenv(SPAWNED_VARIABLE, path, 1);
    setenv("ONWARD_TASK", "own", 1);
    setenv("OTHER", "own", 1);
    setenv("PMIX_RANK", "0", 1);
    ck_assert(spawned_take_environment("ONWARD_"));
    ck_assert_str_eq(getenv("ONWARD_TASK"), "spawner");
    ck_assert_str_eq(getenv("OTHER"), "own");
    ck_assert(spawned_take_environment(""));
    ck_assert_str_eq(getenv("OTHER"), "spawner");
    ck_assert_str_eq(getenv("PMIX_RANK"), "0");
    ck_assert_str_eq(getenv(SPAWNED_END_VARIABLE), "the/key");
    unlink(path);
}
END_TEST

/* This process stands in for the daemon, since /proc shows the environment that it began with. */
START_TEST(leaves_out_what_the_daemon_has)
{
    char path[] = "/tmp/onward-spawned.XXXXXX";
    close(mkstemp(path));
    ck_assert_ptr_nonnull(getenv("PATH"));
    setenv("OF_A_WRAPPER", "spawner", 1);
    ck_assert_int_eq(spawned_write(path, getpid(), "the/key", NULL), ONWARD_OK);
    setenv(SPAWNED_VARIABLE, path, 1);
    setenv("PATH", "of/another/host", 1);
    unsetenv("OF_A_WRAPPER");
    ck_assert(spawned_take_environment(""));
    ck_assert_str_eq(getenv("PATH"), "of/another/host");
    ck_assert_str_eq(getenv("OF_A_WRAPPER"), "spawner");
    unlink(path);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("spawned");
    TCase *tests = tcase_create("environment");
    tcase_add_test(tests, hands_down);
    tcase_add_test(tests, leaves_out_what_the_daemon_has);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
