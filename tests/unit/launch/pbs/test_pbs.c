/* test_pbs.c - a job of PBS as its environment, its file of hosts and qstat describe it. */
#include <math.h>
#include <time.h>

#include "commands_fixture.h"
#include "launch/batch/batch.h"
#include "run_suite.h"

static void begin_pbs(const char *job, const char *hosts)
{
    char path[128];
    begin_commands();
    snprintf(path, sizeof path, "%s/nodes", commands_directory);
    FILE *file = fopen(path, "w");
    ck_assert_ptr_nonnull(file);
    fputs(hosts, file);
    ck_assert_int_eq(fclose(file), 0);
    setenv("PBS_JOBID", job, 1);
    setenv("PBS_NODEFILE", path, 1);
    unsetenv("ONWARD_JOB_SCRIPT");
}

static const struct {
    const char *name, *id;
} jobs[] = {{"17.pbs01", "17"}, {"17", "17"}, {"17[3].pbs01.example.org", "17_3"}};

START_TEST(knows_its_job)
{
    struct batch_job job;
    begin_pbs(jobs[_i].name, "n0\n");
    ck_assert_ptr_eq(batch_now(), &pbs_batch);
    ck_assert_str_eq(batch_job(), jobs[_i].id);
    ck_assert(pbs_batch.find_job(&job));
    ck_assert_str_eq(job.alias, jobs[_i].name);
    end_commands();
    unsetenv("PBS_JOBID");
    ck_assert_ptr_null(batch_now());
}
END_TEST

/* The same host may stand in the file in several places. */
START_TEST(lists_its_hosts)
{
    struct hosts hosts;
    struct error error;
    begin_pbs("17.pbs01", "n0\nn0\nn1.example.org\nn0\n");
    stand_in("qstat", "printf '    exec_host = n0/0*4+n1/\\n\\t0*2+n0/1*8+n10/0\\n    exec_vnode = "
                      "(n0:ncpus=4)\\n'");
    for (int by_cpus = 0; by_cpus < 2; by_cpus++) {
        ck_assert_msg(pbs_batch.hosts(by_cpus, &hosts, &error) == ONWARD_OK, "%s", error.text);
        char *text = hosts_text(&hosts);
        ck_assert_str_eq(text, by_cpus ? "n0:12,n1.example.org:2" : "n0:3,n1.example.org:1");
        free(text);
        hosts_clear(&hosts);
    }
    end_commands();
}
END_TEST

START_TEST(refuses_a_file_that_is_gone)
{
    struct hosts hosts;
    struct error error;
    begin_pbs("17.pbs01", "n0\n");
    end_commands();
    ck_assert_int_ne(pbs_batch.hosts(false, &hosts, &error), ONWARD_OK);
    ck_assert_msg(strstr(error.text, "nodes") != NULL, "%s", error.text);
}
END_TEST

/* 1800000000 is 2027-01-15 08:00:00 UTC. */
START_TEST(reads_the_end_of_its_time)
{
    setenv("TZ", "UTC", 1);
    tzset();
    begin_pbs("17.pbs01", "n0\n");
    stand_in("qstat", "echo 'Job Id: 17.pbs01'\n"
                      "echo '    Resource_List.select = 1:ncpus=4'\n"
                      "echo '    Resource_List.walltime = 01:30:10'\n"
                      "echo '    stime = Fri Jan 15 08:00:00 2027'\n"
                      "echo '    Variable_List = PBS_O_HOME=/home/a'");
    ck_assert_double_eq(pbs_batch.end_time_s(), 1800000000 + 5410);
    ck_assert_int_eq(count_calls("qstat -f 17.pbs01"), 1);
    stand_in("qstat", "echo '    Resource_List.walltime = 00:01:00'"); /* it has just begun */
    ck_assert(fabs(pbs_batch.end_time_s() - (double)time(NULL) - 60) < 30);
    stand_in("qstat", "echo '    stime = Fri Jan 15 08:00:00 2027'");
    ck_assert_double_eq(pbs_batch.end_time_s(), 0);
    stand_in("qstat", "exit 1");
    ck_assert_double_eq(pbs_batch.end_time_s(), 0);
    end_commands();
}
END_TEST

/* An element's script is that of the whole array. */
START_TEST(submits_its_script_again)
{
    begin_pbs("17.pbs01", "n0\n");
    stand_in("qsub", "echo 18.pbs01");
    pbs_batch.requeue();
    ck_assert_int_eq(count_calls("qsub"), 0);
    setenv("ONWARD_JOB_SCRIPT", "/var/spool/17.SC", 1);
    pbs_batch.requeue();
    ck_assert_int_eq(count_calls("qsub /var/spool/17.SC"), 1);
    setenv("PBS_JOBID", "17[3].pbs01", 1);
    pbs_batch.requeue();
    ck_assert_int_eq(count_calls("qsub"), 1);
    end_commands();
}
END_TEST

int main(void)
{
    TCase *tests = tcase_create("pbs");
    tcase_add_loop_test(tests, knows_its_job, 0, sizeof jobs / sizeof *jobs);
    tcase_add_test(tests, lists_its_hosts);
    tcase_add_test(tests, refuses_a_file_that_is_gone);
    tcase_add_test(tests, reads_the_end_of_its_time);
    tcase_add_test(tests, submits_its_script_again);
    Suite *suite = suite_create("pbs");
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
