/* test_plain.c - programs that do not use libonward: what their ranks report, which restart
 * file is chosen, and how such a program is told from one that uses the library. */
#include <check.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/rank/ranks.h"
#include "launch/plain/restart_file.h"
#include "launch/programs/library_use.h"
#include "launch/supervise/cause.h"
#include "run_suite.h"
#include "store/io/file.h"

static char directory[] = "/tmp/onward-test-plain.XXXXXX";

static void enter(void)
{
    ck_assert_ptr_nonnull(mkdtemp(directory));
    ck_assert_int_eq(chdir(directory), 0);
}

static void leave(void)
{
    char command[64];
    snprintf(command, sizeof command, "rm -rf %s", directory);
    ck_assert_int_eq(system(command), 0);
}

static void put(const char *name, const char *text, long mtime_s)
{
    FILE *file = fopen(name, "w");
    ck_assert_ptr_nonnull(file);
    fputs(text, file);
    ck_assert_int_eq(fclose(file), 0);
    struct timespec times[] = {{mtime_s, 0}, {mtime_s, 0}};
    ck_assert_int_eq(utimensat(AT_FDCWD, name, times, 0), 0);
}

/* Reads what the files of the hosts n0 and n1 hold. */
static void read_ranks(struct ranks *ranks, uint32_t count, const char *n0, const char *n1)
{
    ck_assert_int_eq(mkdir("ranks", 0777), 0);
    put("ranks/n0", n0, 1000);
    put("ranks/n1", n1, 1000);
    put("ranks/.hidden", "ended 0 9 0 1\n", 1000);
    ck_assert_int_eq(ranks_init(ranks, count, NULL), ONWARD_OK);
    ck_assert_int_eq(ranks_read(ranks, "ranks", NULL), ONWARD_OK);
}

START_TEST(what_ranks_report_is_counted)
{
    struct ranks ranks;
    char text[256];
    read_ranks(&ranks, 4, "begun 0 100\nbegun 2 102\nended 0 0 0 5\nended 2 3 0 9\n",
               "begun 1 7\nended 1 0 15 8\n");
    ck_assert_uint_eq(ranks.begun, 3);
    ck_assert_uint_eq(ranks.ended, 3);
    ck_assert_uint_eq(ranks.succeeded, 1);
    ck_assert_int_eq(ranks.list[2].pid, 102);
    ck_assert_str_eq(ranks.list[1].host, "n1");
    ck_assert_int_eq(ranks.first_bad, 1); /* it was the first in time */
    ranks_describe(&ranks, text, sizeof text);
    ck_assert_str_eq(text, "rank 1 on host n1 was ended by signal 15 (Terminated)");
    ranks_clear(&ranks);
}
END_TEST

START_TEST(what_is_no_report_is_passed_over)
{
    struct ranks ranks;
    char text[256];
    read_ranks(&ranks, 2, "begun 0 100\nended 0 0 0", /* no end of line: not whole yet */
               "begun 2 7\nended 9999999999 0 0 1\nended x\n\n\xff\nended 1 4 0 8\n");
    ck_assert_uint_eq(ranks.begun, 2);
    ck_assert_uint_eq(ranks.ended, 1);
    ck_assert_uint_eq(ranks.succeeded, 0);
    ranks_describe(&ranks, text, sizeof text);
    ck_assert_str_eq(text, "rank 1 on host n1 ended with exit status 4");
    ck_assert_int_ne(ranks_read(&ranks, "none", NULL), ONWARD_OK);
    ranks_clear(&ranks);
    ranks_describe(&ranks, text, sizeof text);
    ck_assert_str_eq(text, "");
}
END_TEST

START_TEST(lines_are_read_as_they_were_written)
{
    struct ranks ranks;
    struct rank how = {.exit_status = 255, .ended_us = 1789000000000001};
    char lines[2 * RANKS_LINE_BYTES];
    int size = ranks_begun_line(4294967294u, 2147483647, lines);
    ck_assert_int_lt(size, RANKS_LINE_BYTES);
    size = ranks_begun_line(0, 4194304, lines);
    ranks_ended_line(0, &how, lines + size);
    read_ranks(&ranks, 1, lines, "");
    ck_assert_int_eq(ranks.list[0].pid, 4194304);
    ck_assert_int_eq(ranks.list[0].exit_status, 255);
    ck_assert_int_eq(ranks.list[0].ended_us, how.ended_us);
    ranks_clear(&ranks);
}
END_TEST

static struct restart_files *matching(const char *pattern, uint32_t rank_count)
{
    static struct restart_files files;
    files = (struct restart_files){.rank_count = rank_count};
    snprintf(files.pattern, sizeof files.pattern, "%s", pattern);
    return &files;
}

/* The files of three ranks in the order of their writing, and the file of the second newest dump.
 */
static const struct {
    const char *names[9], *before;
} dumps[] = {
    {{"d.10.0", "d.10.2", "d.10.1", "d.20.1", "d.20.0"}, "d.10.1"},
    {{"d_r001_t9.h5", "d_r002_t9.h5", "d_r003_t9.h5", "d_r002_t10.h5", "d_r001_t10.h5"},
     "d_r003_t9.h5"},
    {{"d.a.2", "d.b.0", "d.b.1", "d.b.2", "d.a.0", "d.a.1"}, "d.b.2"},
    {{"d.0", "d.1", "d.2"}, "d.1"},
    {{"d2.100", "d3.100", "d3.200", "d3.300"}, "d3.200"},
    {{"p0/1/U", "p1/1/U", "p0/1/CO2", "p2/1/U", "p1/1/CO2", "p2/1/CO2", "p0/2/U", "p1/2/U",
      "p0/2/CO2"},
     "p2/1/CO2"},
    {{"d.U.5.0", "d.T.5.0", "d.U.5.1", "d.T.5.1", "d.U.5.2", "d.T.5.2", "d.U.6.0", "d.T.6.0"},
     "d.T.5.2"},
    {{"s10/fU", "s10/fT", "s20/fU", "s20/fT"}, "s10/fT"},
    {{"d.U.10", "d.T.10", "d.U.20", "d.T.20"}, "d.T.10"},
    {{"s0/f.10", "s1/f.10", "s2/f.10", "s0/f.20", "s1/f.20"}, "s2/f.10"},
    {{"s1/f.10", "s1/f.20", "s2/f.30", "s2/f.40"}, "s2/f.30"},
    {{"d.0.5", "d.1.0", "d.1.5"}, "d.1.0"},
};

START_TEST(the_files_of_all_ranks_are_one_dump)
{
    char path[64] = "";
    for (int k = 0; k < 9 && dumps[_i].names[k]; k++) {
        snprintf(path, sizeof path, "%s", dumps[_i].names[k]);
        if (strchr(path, '/'))
            ck_assert_int_eq(file_make_directories(dirname(path), NULL), ONWARD_OK);
        put(dumps[_i].names[k], "x", 1000 + k);
    }
    restart_file_pick(matching("{d[._0-9]*,s*/f*,p*/*/*}", 3), 1, path, sizeof path);
    ck_assert_str_eq(path, dumps[_i].before);
}
END_TEST

/* Each start fails after 62 s, and the program has no restart files. */
START_TEST(a_late_failure_earns_a_restart_only_if_a_host_was_lost)
{
    static struct task task;
    static struct mpirun mpirun;
    static struct monitor monitor = {.task = &task, .mpirun = &mpirun};
    const struct plain_settings settings = {.restart_file = "ckpt.*", .final_statuses = ""};
    struct plain plain = {.task = &task, .mpirun = &mpirun, .settings = &settings, .opened = true};
    static struct job_step no_step;
    struct cause cause = {.job_step = &no_step,
                          .task = &task,
                          .monitor = &monitor,
                          .yield = &(struct yield){.cause = ""}};
    bool has_lost_host = _i == 1;
    struct budget budget = {.max = 1};
    monitor.plain = &plain;
    monitor.timing = (struct timing){.seen_s = 0.001, .down_s = 62};
    monitor.detector.beats = beats_create(&(struct beats_settings){.detect_s = 5, .host = "n0"});
    task.result = &(struct supervise_result){.exit_code = 0};
    task.watch.seen = true;
    task.supervisor.run.outcome = OUTCOME_ENDED;
    task.places = &(struct places){.is_alone = true};
    task.settings = &(struct supervise_settings){.detect_s = 5, .plain = &settings};
    strcpy(cause.lost_host, has_lost_host ? "host n1 was silent" : "");
    read_ranks(&plain.ranks, 1, "ended 0 3 0 1000\n", "");
    budget_take(&budget);
    struct aftermath aftermath = cause_weigh(&cause);
    budget_account(&budget, aftermath.step, -1, aftermath.ran_s);
    ck_assert_int_eq(budget_allows(&budget), has_lost_host);
    ck_assert_int_eq(budget.stuck, 0);
    ranks_clear(&plain.ranks);
    beats_destroy(monitor.detector.beats);
}
END_TEST

START_TEST(a_rank_that_left_early_is_named)
{
    struct ranks ranks;
    char text[160];
    read_ranks(&ranks, 2, "ended 1 0 0 1000\nended 0 0 15 2000\n", "");
    ranks_describe(&ranks, text, sizeof text);
    ck_assert_msg(strncmp(text, "rank 1 ", 7) == 0 && strstr(text, "MPI_Finalize"), "%s", text);
    ranks_clear(&ranks);
}
END_TEST

START_TEST(the_newest_restart_file_is_chosen)
{
    char path[64] = "";
    ck_assert(!restart_file_pick(matching("ckpt.*", 1), 0, path, sizeof path));
    ck_assert_int_eq(restart_file_newest_ns(matching("ckpt.*", 1)), 0);
    put("ckpt.b", "x", 2000);
    put("ckpt.a", "x", 3000);
    put("ckpt.c", "", 9000); /* empty: not written yet */
    put("other", "x", 9000);
    ck_assert(restart_file_pick(matching("ckpt.*", 1), 0, path, sizeof path));
    ck_assert_str_eq(path, "ckpt.a");
    ck_assert(restart_file_pick(matching("ckpt.*", 1), 1, path, sizeof path));
    ck_assert_str_eq(path, "ckpt.b");
    ck_assert(
        restart_file_pick(matching("ckpt.*", 1), 7, path, sizeof path)); /* there is none before */
    ck_assert_str_eq(path, "ckpt.b");
    ck_assert(restart_file_pick(matching("{none,ckpt.b}", 1), 0, path, sizeof path));
    ck_assert_str_eq(path, "ckpt.b");
    ck_assert_int_eq(restart_file_newest_ns(matching("ckpt.*", 1)), 3000000000000);
}
END_TEST

START_TEST(a_directory_of_any_name_is_looked_into)
{
    char pattern[128], path[128];
    ck_assert_int_eq(mkdir("a*[b]{c,d}?\\", 0777), 0);
    put("a*[b]{c,d}?\\/file", "x", 1000);
    ck_assert_int_eq(mkdir("axb", 0777), 0);
    put("axb/wrong", "x", 2000);
    restart_file_all_in("a*[b]{c,d}?\\", pattern, sizeof pattern);
    ck_assert(restart_file_pick(matching(pattern, 1), 0, path, sizeof path));
    ck_assert_str_eq(path, "a*[b]{c,d}?\\/file");
}
END_TEST

START_TEST(programs_are_told_by_their_file)
{
    put("uses", "#!/bin/sh\nexec ./program # which is linked with libonward\n", 1000);
    put("plain", "#!/bin/sh\nexec mpi-program\n", 1000);
    put("empty", "", 1000);
    put("elf", "\177ELF\2", 1000);
    ck_assert(library_is_used("uses"));
    ck_assert(!library_is_used("plain"));
    ck_assert(!library_is_used("empty"));
    ck_assert(!library_is_used("elf"));
    ck_assert(!library_is_used("none"));
    ck_assert(!library_is_used("/bin/sh"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("launch_plain");
    TCase *tcase = tcase_create("plain");
    tcase_add_checked_fixture(tcase, enter, leave);
    tcase_add_test(tcase, what_ranks_report_is_counted);
    tcase_add_test(tcase, what_is_no_report_is_passed_over);
    tcase_add_test(tcase, lines_are_read_as_they_were_written);
    tcase_add_test(tcase, the_newest_restart_file_is_chosen);
    tcase_add_loop_test(tcase, the_files_of_all_ranks_are_one_dump, 0,
                        sizeof dumps / sizeof *dumps);
    tcase_add_loop_test(tcase, a_late_failure_earns_a_restart_only_if_a_host_was_lost, 0, 2);
    tcase_add_test(tcase, a_rank_that_left_early_is_named);
    tcase_add_test(tcase, a_directory_of_any_name_is_looked_into);
    tcase_add_test(tcase, programs_are_told_by_their_file);
    suite_add_tcase(suite, tcase);
    return run_suite(suite);
}
