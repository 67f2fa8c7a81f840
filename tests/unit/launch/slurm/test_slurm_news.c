/* test_slurm_news.c - which helpers listen to Slurm for a job, and what they make of its
 * answers. Compiled with a short interval between two questions. */
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/process/child.h"
#include "base/say.h"
#include "launch/slurm/slurm_news.h"
#include "run_suite.h"
#include "slurm_fixture.h"

static const double wait_limit_s = 20;

/* Starts the helpers of a job of so many hosts, and waits for one of them. */
static void start_news(uint32_t host_count, bool gives_back, const char *awaited)
{
    char agent[128], program[96];
    struct place list[3] = {{.host.name = "localhost", .usable = true, .is_local = true},
                            {.host.name = "n1", .usable = true},
                            {.host.name = "n2", .usable = true}};
    snprintf(program, sizeof program, "%s/onward-host", commands_directory);
    snprintf(agent, sizeof agent, "%s reach", program);
    struct places places = {.agent = agent, .program = program, .list = list, .count = host_count};
    slurm_listener.start(&places, gives_back, true);
    for (double end_s = clock_now_s() + wait_limit_s;
         count_calls(awaited) == 0 && clock_now_s() < end_s;)
        sleep_s(0.01);
}

START_TEST(leaves_no_draining_node_unasked)
{
    begin_job("17", "n[0-2]");
    stand_in("onward-host", "");
    start_news(3, false, "onward-host reach n1");
    ck_assert_int_eq(count_calls("onward-host watch"), 0);
    ck_assert_int_eq(count_calls("onward-host reach n1"), 1);
    end_job();
}
END_TEST

START_TEST(watches_nodes_that_are_given_back)
{
    begin_job("17", "n[0-2]");
    stand_in("onward-host", "");
    start_news(3, true, "onward-host watch");
    ck_assert_int_eq(count_calls("onward-host watch"), 1);
    end_job();
}
END_TEST

START_TEST(asks_nothing_for_a_single_node)
{
    begin_job("17", "n0");
    stand_in("onward-host", "");
    start_news(1, true, "onward-host reach localhost");
    ck_assert_int_eq(count_calls("onward-host reach localhost exec"), 1); /* hear */
    ck_assert_int_eq(count_calls("onward-host"), 1);
    end_job();
}
END_TEST

START_TEST(outlives_a_restart_until_it_is_stopped)
{
    int status;
    begin_job("17", "n0");
    stand_in("onward-host", "exec /bin/sleep 60");
    ck_assert_int_eq(child_adopt_orphans(NULL), ONWARD_OK);
    start_news(1, false, "onward-host reach localhost");
    ck_assert(child_kill_below(NULL, NULL, wait_limit_s));
    slurm_listener.stop();
    ck_assert_int_gt(wait(&status), 0);
    ck_assert_int_eq(WTERMSIG(status), SIGTERM);
    end_job();
}
END_TEST

START_TEST(tells_which_nodes_drain)
{
    char line[64] = "";
    int ends[2];
    begin_job("17", "n[0-2]");
    stand_in("sinfo", "case $1 in -a*) echo n2 ;; esac"); /* -a: nodes of hidden partitions, too */
    ck_assert_int_eq(pipe(ends), 0);
    pid_t pid = fork();
    if (pid == 0) {
        dup2(ends[1], STDOUT_FILENO);
        _exit(slurm_watch());
    }
    struct pollfd answer = {ends[0], POLLIN, 0};
    ck_assert_int_eq(poll(&answer, 1, (int)(1000 * wait_limit_s)), 1);
    ck_assert_int_gt(read(ends[0], line, sizeof line - 1), 0);
    ck_assert_str_eq(line, "drain n2\n");
    kill(pid, SIGKILL);
    end_job();
}
END_TEST

/* The node of the script is gone, and a backup controller has yet to take over. */
START_TEST(deputizes_until_slurm_agrees)
{
    begin_job("17", "n[0-2]");
    stand_in("squeue", "case $* in *%B*) echo 'RUNNING n0 n[1-2]' ;; *) echo RUNNING ;; esac");
    stand_in("scontrol", "[ $(grep -c scontrol calls) = 2 ] ||"
                         "{ echo 'Socket timed out on send/recv operation' >&2; exit 1; }");
    ck_assert_int_eq(slurm_deputize(), 0);
    ck_assert_int_eq(count_calls("scontrol requeue 17"), 2);
    end_job();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("slurm_news");
    TCase *tests = tcase_create("slurm_news");
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, leaves_no_draining_node_unasked);
    tcase_add_test(tests, watches_nodes_that_are_given_back);
    tcase_add_test(tests, asks_nothing_for_a_single_node);
    tcase_add_test(tests, outlives_a_restart_until_it_is_stopped);
    tcase_add_test(tests, tells_which_nodes_drain);
    tcase_add_test(tests, deputizes_until_slurm_agrees);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
