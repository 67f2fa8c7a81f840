/* test_slurm_reach.c - the job step that reaches a host: its GPUs, and the variables of the
 * job that a program there finds. */
#include <sys/wait.h>
#include <unistd.h>

#include "launch/slurm/slurm.h"
#include "run_suite.h"
#include "slurm_fixture.h"

/* As Slurm does: of the job a step knows its ID and its own number of tasks. */
static const char step[] = "while [ \"$1\" != sh ]; do shift; done\n"
                           "exec env SLURM_NTASKS=1 SLURM_PROCID=0 SLURM_NODEID=0 \"$@\"";

/* What `echo' prints on n1. */
static void reach(const char *echo, char *output, size_t output_bytes)
{
    int ends[2], status;
    ck_assert_int_eq(pipe(ends), 0);
    pid_t pid = fork();
    if (pid == 0) {
        dup2(ends[1], STDOUT_FILENO);
        _exit(slurm_reach(3, (char *[]){(char *)"n1", (char *)"echo", (char *)echo, NULL}));
    }
    close(ends[1]);
    ssize_t got = read(ends[0], output, output_bytes - 1);
    output[got > 0 ? got : 0] = '\0';
    close(ends[0]);
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert_int_eq(status, 0);
}

static void begin_array_job(void)
{
    begin_job("36", "n[0-1]");
    stand_in("srun", step);
    setenv("SLURM_ARRAY_JOB_ID", "36", 1);
    setenv("SLURM_ARRAY_TASK_ID", "5", 1);
    setenv("SLURM_NTASKS", "8", 1);
    setenv("SLURM_CPUS_PER_TASK", "4", 1);
    setenv("SLURM_PROCID", "7", 1);
    setenv("SLURM_JOB_NAME", "it's $HOME", 1);
    setenv("SLURM_JWT", "secret", 1);
    setenv("SLURM_GPUS_ON_NODE", "4", 1);
    unsetenv("ONWARD_HELPER");
    unsetenv("ONWARD_JOINED");
}

START_TEST(hands_on_the_variables_of_the_job)
{
    char output[256];
    begin_array_job();
    reach(
        "$SLURM_ARRAY_TASK_ID $SLURM_CPUS_PER_TASK $SLURM_NTASKS $SLURM_PROCID \"$SLURM_JOB_NAME\"",
        output, sizeof output);
    ck_assert_str_eq(output, "5 4 8 0 it's $HOME\n");
    char command[128];
    snprintf(command, sizeof command, "grep -q secret %s/calls", commands_directory);
    ck_assert_int_ne(system(command), 0); /* every user of the machine sees a command line */
    end_job();
}
END_TEST

/* The job's own request, as --gpus=8 on two nodes, would be wanted from the one node of the step.
 */
START_TEST(has_all_gpus_of_the_host)
{
    char output[64];
    begin_array_job();
    reach("ok", output, sizeof output);
    ck_assert_str_eq(output, "ok\n");
    ck_assert_int_eq(count_calls("srun --overlap"), 1);
    ck_assert_int_eq(count_calls("--gpus-per-node=4 "), 1);
    ck_assert_int_eq(count_calls("--input"), 0); /* The keeper's orders come by standard input. */
    end_job();
}
END_TEST

START_TEST(leaves_gpus_alone_as_a_helper)
{
    char output[64];
    begin_array_job();
    setenv("ONWARD_HELPER", "1", 1);
    reach("ok", output, sizeof output);
    ck_assert_int_eq(count_calls("--gres=none "), 1);
    ck_assert_int_eq(count_calls("--gpus"), 0);
    end_job();
}
END_TEST

START_TEST(asks_for_no_gpus_where_there_are_none)
{
    char output[64];
    begin_array_job();
    unsetenv("SLURM_GPUS_ON_NODE");
    reach("ok", output, sizeof output);
    ck_assert_str_eq(output, "ok\n");
    ck_assert_int_eq(count_calls("--g"), 0);
    end_job();
}
END_TEST

/* pyxis would start the keeper inside the image, which lacks onward. */
START_TEST(takes_no_container_from_the_job_scripts_variables)
{
    char output[64];
    begin_array_job();
    setenv("PYXIS_CONTAINER_IMAGE", "trainer.sqsh", 1);
    reach("${PYXIS_CONTAINER_IMAGE:-none}", output, sizeof output);
    ck_assert_str_eq(output, "none\n");
    end_job();
}
END_TEST

/* Its host has an ID of its own, and the same part of the work as all others. */
START_TEST(knows_the_array_on_a_joined_host)
{
    char output[64];
    begin_array_job();
    setenv("ONWARD_JOINED", "n1=99", 1);
    reach("$SLURM_JOB_ID $SLURM_ARRAY_TASK_ID $SLURM_CPUS_PER_TASK", output, sizeof output);
    ck_assert_str_eq(output, "99 5 4\n");
    end_job();
}
END_TEST

static const char *const networks[][2] = {{"1031,1024", "1024\n"}, {"1024", "1024\n"}};

START_TEST(uses_the_network_of_the_whole_job)
{
    char output[64];
    begin_array_job();
    setenv("SLINGSHOT_VNIS", networks[_i][0], 1);
    reach("$(printenv SLINGSHOT_VNIS)", output, sizeof output);
    ck_assert_str_eq(output, networks[_i][1]);
    end_job();
}
END_TEST

static const struct {
    bool has_slingshot;
    const char *beside, *expected;
} kinds[] = {{false, NULL, "/\n"},
             {false, "counted,tcp", "yes/\n"},
             {true, "counted,tcp", "/no_vni\n"},
             {true, "counted,", "/\n"},
             {true, ",tcp", "yes/\n"}};

START_TEST(takes_nothing_from_the_users_step)
{
    char output[64];
    if (!kinds[_i].has_slingshot && access("/sys/class/cxi", F_OK) == 0)
        return;
    begin_array_job();
    if (kinds[_i].has_slingshot)
        setenv("SLINGSHOT_VNIS", "1024", 1);
    if (kinds[_i].beside)
        setenv("ONWARD_BESIDE_STEP", kinds[_i].beside, 1);
    reach("$SLURM_EXTERNAL_LAUNCHER/$SLURM_NETWORK", output, sizeof output);
    ck_assert_str_eq(output, kinds[_i].expected);
    end_job();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("slurm_reach");
    TCase *tests = tcase_create("slurm_reach");
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, hands_on_the_variables_of_the_job);
    tcase_add_test(tests, has_all_gpus_of_the_host);
    tcase_add_test(tests, leaves_gpus_alone_as_a_helper);
    tcase_add_test(tests, asks_for_no_gpus_where_there_are_none);
    tcase_add_test(tests, takes_no_container_from_the_job_scripts_variables);
    tcase_add_test(tests, knows_the_array_on_a_joined_host);
    tcase_add_loop_test(tests, uses_the_network_of_the_whole_job, 0, 2);
    tcase_add_loop_test(tests, takes_nothing_from_the_users_step, 0, sizeof kinds / sizeof *kinds);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
