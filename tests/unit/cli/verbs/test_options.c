/* test_options.c - options of the launching verbs, and task IDs made from programs. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/options.h"
#include "cli/options/launch_arguments.h"
#include "cli/start/start.h"
#include "launch/slurm/end_time.h"
#include "run_suite.h"
#include "store/rundir/rundir.h"

enum { MAX_WORDS = 32 };

/* Cuts text at blanks into an argv and reads it. */
static void parse(const char *text, struct launch_options *options)
{
    static char copy[512];
    static char verb[] = "verb";
    char *argv[MAX_WORDS] = {verb}, *rest;
    int argc = 1;
    snprintf(copy, sizeof copy, "%s", text);
    for (char *word = strtok_r(copy, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
        ck_assert_int_lt(argc, MAX_WORDS - 1);
        argv[argc++] = word;
    }
    launch_options_init(options);
    options_parse(&launch_argp, "onward test", argc, argv, options);
}

START_TEST(reads_options)
{
    struct launch_options options;
    parse("-n 4 --min 2 --max 8 --spares 0 --task t --dir /d --steps 0 --checkpoint 30s --keep 5 "
          "--quiet",
          &options);
    ck_assert_uint_eq(options.workers, 4);
    ck_assert_uint_eq(options.min_workers, 2);
    ck_assert_uint_eq(options.max_workers, 8);
    ck_assert_int_eq(options.spares, 0);
    ck_assert_str_eq(options.task, "t");
    ck_assert_str_eq(options.directory, "/d");
    ck_assert_int_eq(options.step_count, 0);
    ck_assert_str_eq(options.checkpoints.interval, "30s");
    ck_assert_uint_eq(options.checkpoints.keep, 5);
    ck_assert(options.quiet);
}
END_TEST

START_TEST(reads_more_options)
{
    struct launch_options options;
    parse("--max-restarts 0 --detect 2.5 --hang 30 --inject kill:worker=2@step=300 --mpirun-arg a "
          "--mpirun-arg=b --json",
          &options);
    ck_assert_int_eq(options.max_restarts, 0);
    ck_assert(options.detect_s == 2.5);
    ck_assert(options.hang_s == 30);
    ck_assert_str_eq(options.inject, "kill:worker=2@step=300");
    ck_assert_uint_eq(options.mpirun.argument_count, 2);
    ck_assert_str_eq(options.mpirun.arguments[1], "b");
    ck_assert(options.json);
}
END_TEST

START_TEST(leaves_what_is_not_given)
{
    struct launch_options options;
    parse("", &options);
    ck_assert_uint_eq(options.workers, 0);
    ck_assert_int_eq(options.spares, -1);
    ck_assert_int_eq(options.step_count, -1);
    ck_assert_int_eq(options.max_restarts, 3);
    ck_assert_ptr_null(options.task);
}
END_TEST

START_TEST(reads_places)
{
    struct launch_options options;
    parse("--hosts n[0-1]:2,m0 --agent sh --local-dir /l --replace none --wait 0", &options);
    ck_assert_str_eq(options.hosts.list, "n0:2,n1:2,m0");
    ck_assert_str_eq(options.hosts.agent, "sh");
    ck_assert_str_eq(options.copies.directory, "/l");
    ck_assert_str_eq(options.replace, "none");
    ck_assert(options.hosts.wait_s == 0);
    launch_options_clear(&options);
    parse("", &options);
    ck_assert_ptr_null(options.hosts.list);
    ck_assert(options.hosts.wait_s == -1);
    ck_assert(options.detect_s == 5);
}
END_TEST

static const char *const names_of_hostfile[] = {"--hostfile", "--hosts-file"};

START_TEST(reads_a_file_of_hosts)
{
    struct launch_options options;
    char path[] = "/tmp/onward-hosts.XXXXXX", text[80];
    static const char list[] = "n0 slots=2\nn1\n";
    int fd = mkstemp(path);
    ck_assert_int_eq(write(fd, list, sizeof list - 1), sizeof list - 1);
    close(fd);
    snprintf(text, sizeof text, "%s %s", names_of_hostfile[_i], path);
    parse(text, &options);
    unlink(path);
    ck_assert_str_eq(options.hosts.list, "n0:2,n1");
    ck_assert_str_eq(options.hosts.option, "--hostfile");
    launch_options_clear(&options);
}
END_TEST

START_TEST(reads_which_checkpoints_stay)
{
    struct launch_options options;
    parse("--keep-every 100 --keep-best accuracy:max --end-time @1800000000", &options);
    ck_assert_int_eq(options.checkpoints.keep_every, 100);
    ck_assert_str_eq(options.checkpoints.keep_best, "accuracy:max");
    ck_assert(options.job.end_time_s == 1800000000);
    parse("", &options);
    ck_assert_int_eq(options.checkpoints.keep_every, -1);
    ck_assert(options.job.end_time_s == 0);
}
END_TEST

START_TEST(reads_how_often_work_is_verified)
{
    struct launch_options options;
    parse("--verify 300", &options);
    ck_assert_str_eq(options.verify, "300");
    parse("--verify off", &options);
    ck_assert_str_eq(options.verify, "off");
    parse("", &options);
    ck_assert_ptr_null(options.verify);
}
END_TEST

static const struct {
    const char *text;
    double seconds; /* below 0: refused */
} end_times[] = {{"1970-01-01T00:00:00Z", 0},
                 {"2026-11-25T18:00:00Z", 1795629600},
                 {"2026-11-25t18:00:00.25z", 1795629600.25},
                 {"2026-11-25 19:30:00+01:30", 1795629600},
                 {"2026-11-25T13:00:00-05:00", 1795629600},
                 {"@1795629600", 1795629600},
                 {"+90", 1090},
                 {"+0.5", 1000.5},
                 {"", -1},
                 {"+", -1},
                 {"+-5", -1},
                 {"+inf", -1},
                 {"@", -1},
                 {"@x", -1},
                 {"1795629600", -1},
                 {"2026-11-25T18:00:00", -1},
                 {"2026-11-25T18:00Z", -1},
                 {"2026-04-31T18:00:00Z", -1},
                 {"2026-13-01T18:00:00Z", -1},
                 {"2026-11-25T25:00:00Z", -1},
                 {"2026-11-25T18:00:00Zx", -1},
                 {"2026-11-25T18:00:00+1:00", -1},
                 {"2026-11-25T18:00:00+01:0x", -1},
                 {"26-11-25T18:00:00Z", -1},
                 {"1960-01-01T00:00:00Z", -1}};

START_TEST(reads_end_times)
{
    double seconds = -1;
    bool good = end_time_parse(end_times[_i].text, 1000, &seconds);
    ck_assert_msg(good == (end_times[_i].seconds >= 0), "%s", end_times[_i].text);
    if (good)
        ck_assert_msg(seconds == end_times[_i].seconds, "%s: %.3f", end_times[_i].text, seconds);
}
END_TEST

static const char *const bad_options[] = {
    "-n 0",
    "-n -1",
    "-n 4x",
    "-n 4097",
    "-n 99999999999999999999",
    "--min 0",
    "--min 3 --max 2",
    "-n 2 --min 3",
    "--steps -1",
    "--spares -1",
    "--checkpoint never",
    "--checkpoint 0",
    "--checkpoint 1.5",
    "--checkpoint -3s",
    "--checkpoint inf",
    "--keep 0",
    "--keep-every -1",
    "--keep-best loss",
    "--keep-best loss:best",
    "--keep-best :min",
    "--host-failures 9",
    "--host-failures -1",
    "--host-failures all",
    "--verify 0",
    "--verify -5",
    "--verify on",
    "--verify 3s",
    "--end-time soon",
    "--end-time 2026-11-25",
    "--end-time +1h",
    "--max-restarts -1",
    "--detect 0",
    "--detect nan",
    "--detect 0.49",
    "--agent no-such-agent",
    "--agent /dev/null",
    "--hang -1",
    "--hang soon",
    "--inject kill",
    "--inject kill:worker=1@step=3,",
    "--hosts n[2-1]",
    "--hosts n0 --hostfile /dev/null",
    "--hostfile /dev/null",
    "--hostfile /no/such/file",
    "--replace never",
    "--local-dir shm",
    "--wait -1",
    "--wait soon",
    "--task ..",
    "--task a/b",
    "--quiet --json",
    "--nonsense",
    "--task",
    "word",
};

START_TEST(refuses_with_status_2)
{
    struct launch_options options;
    parse(bad_options[_i], &options);
    _exit(0);
}
END_TEST

static const struct {
    const char *program, *begin;
} programs[] = {
    {"/usr/bin/heat", "heat-2"},
    {"./my prog.py", "my-prog-2"},
    {"...", "task-2"},
    {"-x", "task-2"},
    {"a-very-long-name-of-a-program-that-goes-on-and-on-and-on-and-on", "a-very-long-name"},
};

START_TEST(makes_task_ids)
{
    char task[RUNDIR_TASK_BYTES];
    start_make_task(programs[_i].program, task, sizeof task);
    ck_assert_int_eq(rundir_check_task(task, NULL), ONWARD_OK);
    ck_assert_msg(!strncmp(task, programs[_i].begin, strlen(programs[_i].begin)), "%s", task);
}
END_TEST

#define LOOP(tests, test, table)                                                                   \
    tcase_add_loop_test(tests, test, 0, (int)(sizeof table / sizeof *table))

int main(void)
{
    Suite *suite = suite_create("launch options");
    TCase *tests = tcase_create("options");
    tcase_add_test(tests, reads_options);
    tcase_add_test(tests, reads_more_options);
    tcase_add_test(tests, leaves_what_is_not_given);
    tcase_add_test(tests, reads_places);
    LOOP(tests, reads_a_file_of_hosts, names_of_hostfile);
    tcase_add_test(tests, reads_which_checkpoints_stay);
    tcase_add_test(tests, reads_how_often_work_is_verified);
    LOOP(tests, reads_end_times, end_times);
    tcase_add_loop_exit_test(tests, refuses_with_status_2, 2, 0,
                             (int)(sizeof bad_options / sizeof *bad_options));
    LOOP(tests, makes_task_ids, programs);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
