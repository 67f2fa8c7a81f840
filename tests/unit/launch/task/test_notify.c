/* test_notify.c - what a command of --notify hears, in the order of the events, and that one which
 * hangs ends. No gathering of lost hosts comes to its end here: the next other event ends it. */
#include "launch/task/notify.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "run_suite.h"

static char base[] = "/tmp/onward-notify-XXXXXX";

static void setup(void)
{
    char path[64];
    ck_assert_ptr_nonnull(mkdtemp(base));
    snprintf(path, sizeof path, "%s/t", base);
    ck_assert_int_eq(mkdir(path, 0700), 0);
    snprintf(path, sizeof path, "%s/t/logs", base);
    ck_assert_int_eq(mkdir(path, 0700), 0);
}

static void teardown(void)
{
    char command[64];
    snprintf(command, sizeof command, "rm -r %s", base);
    ck_assert_int_eq(system(command), 0);
}

static struct notify *open_notify(const char *command)
{
    struct notify *notify;
    struct error error;
    ck_assert_msg(notify_open(command, base, "t", &notify, &error) == ONWARD_OK, "%s", error.text);
    return notify;
}

static void tell(struct notify *notify, const char *event, const char *hosts, int exit_code)
{
    notify_tell(notify, &(struct notification){event, "a text", hosts, 7, exit_code});
}

static void expect_log(const char *expected)
{
    char path[64], log[1024];
    snprintf(path, sizeof path, "%s/t/logs/notify.log", base);
    FILE *file = fopen(path, "r");
    ck_assert_ptr_nonnull(file);
    log[fread(log, 1, sizeof log - 1, file)] = '\0';
    fclose(file);
    ck_assert_str_eq(log, expected);
}

START_TEST(tells_in_order)
{
    struct notify *notify =
        open_notify("echo $ONWARD_EVENT,$ONWARD_TASK,$ONWARD_TEXT,$ONWARD_LOST_HOSTS,"
                    "$ONWARD_STEP,$ONWARD_EXIT_STATUS,$ONWARD_INCARNATION");
    setenv("ONWARD_INCARNATION", "3", 1);
    tell(notify, "host-lost", "n1", -1);
    tell(notify, "host-lost", "n2,n3", -1);
    tell(notify, "waiting", NULL, -1);
    tell(notify, "failed", NULL, 69);
    notify_close(notify);
    expect_log("host-lost,t,a text,n1,n2,n3,7,,\nwaiting,t,a text,,7,,\nfailed,t,a text,,7,69,\n");
}
END_TEST

START_TEST(tells_of_a_launcher_that_died)
{
    struct notify *notify = open_notify("echo $ONWARD_EVENT $ONWARD_STEP");
    tell(notify, "waiting", NULL, -1);
    notify_close(notify);
    expect_log("waiting 7\ninterrupted 7\n");
}
END_TEST

START_TEST(ends_a_command_that_hangs)
{
    char text[512];
    struct notify *notify = open_notify("echo begun; trap '' TERM; sleep 1000 & wait; sleep 1000");
    tell(notify, "waiting", NULL, -1);
    for (int i = 0; i < 1000 && !notify_has_failed(notify, text, sizeof text); i++)
        usleep(20000);
    ck_assert_ptr_nonnull(strstr(text, "the command was killed after"));
    ck_assert_ptr_nonnull(strstr(text, "t/logs/notify.log"));
    tell(notify, "complete", NULL, 0);
    notify_close(notify);
    expect_log("begun\nbegun\n");
}
END_TEST

START_TEST(nobody_wants_to_know)
{
    char text[8];
    tell(NULL, "complete", NULL, 0);
    ck_assert(!notify_has_failed(NULL, text, sizeof text));
    notify_close(NULL);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("notify");
    TCase *tests = tcase_create("notify");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, tells_in_order);
    tcase_add_test(tests, tells_of_a_launcher_that_died);
    tcase_add_test(tests, ends_a_command_that_hangs);
    tcase_add_test(tests, nobody_wants_to_know);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
