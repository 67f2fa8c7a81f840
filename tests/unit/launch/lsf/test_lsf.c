/* test_lsf.c - a job of LSF as its environment and bjobs describe it. */
#include <math.h>
#include <time.h>

#include "commands_fixture.h"
#include "launch/batch/batch.h"
#include "run_suite.h"

static void begin_lsf(const char *index, const char *hosts)
{
    begin_commands();
    setenv("LSB_JOBID", "17", 1);
    setenv("LSB_JOBINDEX", index, 1);
    setenv("LSB_MCPU_HOSTS", hosts, 1);
}

START_TEST(knows_its_job)
{
    static const char *const ids[] = {"17", "17_3"}, *const names[] = {"17", "17[3]"};
    struct batch_job job;
    begin_lsf(_i ? "3" : "0", "n0 1");
    ck_assert_ptr_eq(batch_now(), &lsf_batch);
    ck_assert_str_eq(batch_job(), ids[_i]);
    ck_assert(lsf_batch.find_job(&job));
    ck_assert_str_eq(job.alias, names[_i]);
    end_commands();
    unsetenv("LSB_JOBID");
    ck_assert_ptr_null(batch_now());
}
END_TEST

static const struct {
    const char *hosts, *expected;
} lists[] = {{"n0 4", "n0:4"},
             {"n0 4 n1.example.org 2 n2 1 ", "n0:4,n1.example.org:2,n2:1"},
             {"", NULL},
             {"n0 x", NULL}};

START_TEST(lists_its_hosts)
{
    struct hosts hosts;
    struct error error;
    begin_lsf("0", lists[_i].hosts);
    int code = lsf_batch.hosts(false, &hosts, &error);
    char *text = code == ONWARD_OK ? hosts_text(&hosts) : NULL;
    ck_assert_int_eq(code, lists[_i].expected ? ONWARD_OK : ONWARD_ERR_INPUT);
    if (lists[_i].expected)
        ck_assert_str_eq(text, lists[_i].expected);
    else
        ck_assert_msg(strstr(error.text, "LSB_MCPU_HOSTS") == error.text, "%s", error.text);
    free(text);
    hosts_clear(&hosts);
    end_commands();
}
END_TEST

/* E and X stand behind an estimate, at which LSF does not end the job. */
static const struct {
    const char *answer;
    double left_s;
} answers[] = {{"1:30 L", 5340}, {"00:10:30 L", 570}, {"0:01 L", 1},
               {"1:30 E", 0},    {"0:0 X", 0},        {"-", 0}};

START_TEST(reads_the_end_of_its_time)
{
    char script[64];
    begin_lsf("3", "n0 1");
    snprintf(script, sizeof script, "echo '%s'", answers[_i].answer);
    stand_in("bjobs", script);
    double end_s = lsf_batch.end_time_s(), left_s = end_s - (double)time(NULL);
    ck_assert_int_eq(count_calls("bjobs -noheader -o time_left 17[3]"), 1);
    if (answers[_i].left_s > 0)
        ck_assert_msg(fabs(left_s - answers[_i].left_s) < 30, "%g s", left_s);
    else
        ck_assert_double_eq(end_s, 0);
    end_commands();
}
END_TEST

START_TEST(finds_the_limit_behind_an_estimate)
{
    begin_lsf("0", "n0 1");
    stand_in(
        "bjobs",
        "if [ \"$3\" = time_left ]; then echo '0:10 E'; else echo '75 second(s) 120.0/n0'; fi");
    ck_assert(fabs(lsf_batch.end_time_s() - (double)time(NULL) - 7125) < 30);
    end_commands();
}
END_TEST

START_TEST(goes_back_into_the_queue)
{
    begin_lsf("3", "n0 1");
    stand_in("brequeue", "");
    lsf_batch.requeue();
    ck_assert_int_eq(count_calls("brequeue 17[3]"), 1);
    end_commands();
}
END_TEST

int main(void)
{
    TCase *tests = tcase_create("lsf");
    tcase_add_loop_test(tests, knows_its_job, 0, 2);
    tcase_add_loop_test(tests, lists_its_hosts, 0, sizeof lists / sizeof *lists);
    tcase_add_loop_test(tests, reads_the_end_of_its_time, 0, sizeof answers / sizeof *answers);
    tcase_add_test(tests, finds_the_limit_behind_an_estimate);
    tcase_add_test(tests, goes_back_into_the_queue);
    Suite *suite = suite_create("lsf");
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
