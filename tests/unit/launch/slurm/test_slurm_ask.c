/* test_slurm_ask.c - what is asked of Slurm, and what its answers are taken for. */
#include <unistd.h>

#include "launch/batch/batch.h"
#include "launch/batch/job_script.h"
#include "launch/slurm/end_time.h"
#include "launch/slurm/slurm.h"
#include "launch/slurm/slurm_ask.h"
#include "run_suite.h"
#include "slurm_fixture.h"

/* SQUEUE_PARTITION leaves jobs of other partitions out, also where one is asked for by its ID. */
START_TEST(asks_without_the_users_settings)
{
    struct error error;
    begin_job("17", "n0");
    stand_in("squeue", "[ \"$SQUEUE_PARTITION$SINFO_PARTITION\" ] || echo COMPLETED");
    setenv("SQUEUE_PARTITION", "gpu", 1);
    setenv("SINFO_PARTITION", "gpu", 1);
    ck_assert_int_eq(slurm_check_job(&error), ONWARD_ERR_INPUT);
    ck_assert_ptr_nonnull(strstr(error.text, "job 17 of Slurm is COMPLETED"));
    ck_assert_str_eq(getenv("SQUEUE_PARTITION"), "gpu"); /* the task's own programs keep them */
    end_job();
}
END_TEST

static const struct {
    const char *script;
    bool runs;
} answers[] = {
    {"echo RUNNING", true},
    {"echo SIGNALING", true}, /* a signal waits for a dead node */
    {"true", true},           /* an empty answer proves nothing */
    {"echo 'slurm_load_jobs error: Socket timed out on send/recv operation' >&2; exit 1", true},
    {"echo 'slurm_load_jobs error: Invalid job id specified' >&2; exit 1", false},
    {"echo CANCELLED", false},
};

START_TEST(believes_in_a_job_until_it_is_over)
{
    struct error error;
    begin_job("17", "n0");
    stand_in("squeue", answers[_i].script);
    ck_assert_int_eq(slurm_check_job(&error), answers[_i].runs ? ONWARD_OK : ONWARD_ERR_INPUT);
    end_job();
}
END_TEST

/* Arrays have thousands of such jobs, which begin together. */
START_TEST(asks_nothing_on_the_only_node)
{
    struct error error;
    char own[256], *hosts = NULL;
    ck_assert_int_eq(gethostname(own, sizeof own), 0);
    for (int is_alone = 0; is_alone < 2; is_alone++) {
        begin_job("17", is_alone ? own : "n1");
        stand_in("squeue", "echo RUNNING");
        ck_assert_int_eq(batch_place("onward-host", false, &hosts, NULL, &error), ONWARD_OK);
        ck_assert_int_eq(count_calls("squeue"), !is_alone);
        free(hosts);
        end_job();
    }
}
END_TEST

START_TEST(requeues_until_slurm_agrees)
{
    begin_job("36", "n0");
    setenv("SLURM_ARRAY_JOB_ID", "36", 1);
    setenv("SLURM_ARRAY_TASK_ID", "5", 1);
    stand_in("squeue", _i == 0 ? "echo RUNNING" : "echo SIGNALING");
    stand_in("scontrol",
             "[ $(grep -c scontrol calls) = 3 ] || {\n"
             "echo 'Unable to contact slurm controller (connect failure)' >&2\nexit 1; }");
    slurm_requeue();
    ck_assert_int_eq(count_calls("scontrol requeue 36_5"), 3);
    ck_assert_int_eq(count_calls("scontrol"), 3);
    end_job();
}
END_TEST

START_TEST(requeues_no_job_that_is_gone)
{
    begin_job("17", "n0");
    stand_in("squeue", "[ -e calls ] && grep -q scontrol calls && echo CANCELLED || echo RUNNING");
    stand_in("scontrol", "echo 'Socket timed out on send/recv operation' >&2; exit 1");
    slurm_requeue();
    ck_assert_int_eq(count_calls("scontrol"), 1);
    end_job();
}
END_TEST

START_TEST(takes_a_refusal_for_the_last_word)
{
    begin_job("17", "n0");
    stand_in("squeue", "echo RUNNING");
    stand_in("scontrol", "echo 'Requested operation is presently disabled for job 17' >&2; exit 1");
    slurm_requeue();
    ck_assert_int_eq(count_calls("scontrol"), 1);
    end_job();
}
END_TEST

/* Slurm before 23.02 does not set SLURM_JOB_END_TIME. */
START_TEST(asks_once_for_the_end_of_the_time)
{
    begin_job("17", "n0");
    unsetenv("SLURM_JOB_END_TIME");
    setenv("SLURM_TIME_FORMAT", "relative", 1);
    stand_in("squeue", "case \"$*\" in *%e*) date -d @3996000000 +$SLURM_TIME_FORMAT ;; esac");
    for (int i = 0; i < 3; i++)
        ck_assert_double_eq(slurm_end_time_s(), 3996000000.0);
    ck_assert_int_eq(count_calls("squeue"), 1);
    end_job();
}
END_TEST

START_TEST(a_past_end_counts_only_for_a_running_job)
{
    begin_job("17", "n0");
    stand_in("squeue", "case \"$*\" in *%e*) echo 1000 ;; *) echo RUNNING ;; esac");
    ck_assert_str_eq(slurm_ask_end_time(), "1000");
    stand_in("squeue", "case \"$*\" in *%e*) echo 1000 ;; *) echo NODE_FAIL ;; esac");
    ck_assert_str_eq(slurm_ask_end_time(), "");
    end_job();
}
END_TEST

START_TEST(knows_no_end_without_a_limit)
{
    begin_job("17", "n0");
    unsetenv("SLURM_JOB_END_TIME");
    stand_in("squeue", "echo NONE");
    ck_assert_double_eq(slurm_end_time_s(), 0);
    end_job();
}
END_TEST

static const char *const switches[][2] = {{"echo 'SwitchType   = switch/nvidia_imex'", "0"},
                                          {"echo 'SwitchType   = (null)'", NULL}};

START_TEST(keeps_growing_jobs_off_nvlink_only_with_imex)
{
    begin_job("17", "n0");
    stand_in("scontrol", switches[_i][0]);
    unsetenv("NCCL_MNNVL_ENABLE");
    batch_now()->growing->prepare();
    ck_assert_pstr_eq(getenv("NCCL_MNNVL_ENABLE"), switches[_i][1]);
    setenv("NCCL_MNNVL_ENABLE", "1", 1);
    batch_now()->growing->prepare();
    ck_assert_str_eq(getenv("NCCL_MNNVL_ENABLE"), "1");
    end_job();
}
END_TEST

START_TEST(reads_time_limits)
{
    static const struct {
        const char *text;
        int minutes;
    } limits[] = {{"90", 90}, {"1:01", 2}, {"2:03:00", 123}, {"1-1:05", 1505}, {"UNLIMITED", 0}};
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++)
        ck_assert_int_eq((int)end_time_parse_limit_s(limits[i].text), 60 * limits[i].minutes);
}
END_TEST

START_TEST(finds_the_habits_of_a_script)
{
    ck_assert(job_script_launches_later("${ONWARD} srun a\nonward srun b\nif x; then srun c; fi"));
    ck_assert(
        !job_script_launches_later("srun a\nonward srun b\n# srun c\nonward srun d\nmy-srun e\n"));
    ck_assert(job_script_submits("#!/bin/sh\ntrap 'sbatch $0' EXIT"));
    ck_assert(!job_script_submits("#SBATCH -N 2\n# sbatch job.sh\nscontrol show hostnames\n"));
}
END_TEST

static const struct {
    const char *version, *of_job;
    enum batch_preemption expected;
} preemptions[] = {
    {"22.05.8", "", PREEMPTION_NONE},
    {"23.11.4", "", PREEMPTION_NONE},
    {"24.05.0", "", PREEMPTION_REQUEUES},
    {"26.05.5", "", PREEMPTION_REQUEUES},
    {"26.05.5", "ExpeditedRequeue=Yes", PREEMPTION_IS_REMEMBERED},
};

START_TEST(leaves_a_requeue_only_to_a_slurm_that_does_it)
{
    begin_job("17", "n0");
    setenv("SLURM_TASK_PID", "1", 1);
    setenv("VERSION", preemptions[_i].version, 1);
    setenv("OF_JOB", preemptions[_i].of_job, 1);
    stand_in("scontrol",
             "case $2 in\n"
             "job) echo \" JobState=RUNNING Requeue=1 BatchFlag=1 PreemptTime=5 $OF_JOB\" ;;\n"
             "partition) echo PreemptMode=REQUEUE ;;\n"
             "*) echo 'MaxBatchRequeue = 5'; echo \"SLURM_VERSION = $VERSION\" ;;\n"
             "esac");
    ck_assert_int_eq(batch_now()->find_preemption(), preemptions[_i].expected);
    end_job();
}
END_TEST

START_TEST(knows_the_script_by_the_batch_steps_number)
{
    struct batch_job job;
    begin_job("17", "n0");
    setenv("SLURM_TASK_PID", "45", 1);
    setenv("SLURM_STEP_ID", _i ? "-5" : "0", 1);
    ck_assert(batch_now()->find_job(&job));
    ck_assert_int_eq(job.script_pid, _i ? 45 : 0);
    end_job();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("slurm_ask");
    TCase *tests = tcase_create("slurm_ask");
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, asks_without_the_users_settings);
    tcase_add_loop_test(tests, believes_in_a_job_until_it_is_over, 0,
                        sizeof answers / sizeof *answers);
    tcase_add_test(tests, asks_nothing_on_the_only_node);
    tcase_add_loop_test(tests, requeues_until_slurm_agrees, 0, 2);
    tcase_add_test(tests, requeues_no_job_that_is_gone);
    tcase_add_test(tests, takes_a_refusal_for_the_last_word);
    tcase_add_test(tests, asks_once_for_the_end_of_the_time);
    tcase_add_test(tests, knows_no_end_without_a_limit);
    tcase_add_test(tests, a_past_end_counts_only_for_a_running_job);
    tcase_add_loop_test(tests, keeps_growing_jobs_off_nvlink_only_with_imex, 0, 2);
    tcase_add_test(tests, reads_time_limits);
    tcase_add_test(tests, finds_the_habits_of_a_script);
    tcase_add_loop_test(tests, leaves_a_requeue_only_to_a_slurm_that_does_it, 0,
                        sizeof preemptions / sizeof *preemptions);
    tcase_add_loop_test(tests, knows_the_script_by_the_batch_steps_number, 0, 2);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
