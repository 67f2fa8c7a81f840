/* slurm_batch.c - Slurm as a batch system: its entry in the table of batch.c. */
#include <stdlib.h>
#include <string.h>

#include "base/slurm_step.h"
#include "launch/batch/ask.h"
#include "launch/batch/batch.h"
#include "launch/slurm/slurm.h"
#include "launch/slurm/slurm_ask.h"
#include "launch/slurm/slurm_joined.h"
#include "launch/slurm/slurm_news.h"
#include "launch/slurm/slurm_script.h"

static int read_number(const char *name)
{
    return batch_variable(name) ? atoi(getenv(name)) : 0;
}

/* sbatch sets ENVIRONMENT=BATCH, and salloc does not. */
static bool find_job(struct batch_job *job)
{
    if (!slurm_is_inside())
        return false;
    const char *kind = getenv("ENVIRONMENT");
    bool is_element = strcmp(slurm_job_name(), slurm_job()) != 0;
    *job = (struct batch_job){.id = slurm_job(),
                              .alias = is_element ? slurm_job_name() : NULL,
                              .nodes = getenv("SLURM_JOB_NODELIST"),
                              .cluster = getenv("SLURM_CLUSTER_NAME"),
                              .name = getenv("SLURM_JOB_NAME"),
                              .directory = batch_variable("SLURM_SUBMIT_DIR"),
                              .dependency = batch_variable("SLURM_JOB_DEPENDENCY"),
                              .restarts = read_number("SLURM_RESTART_COUNT"),
                              .start = batch_variable("SLURM_JOB_START_TIME"),
                              .is_interactive = strcmp(kind ? kind : "", "BATCH") != 0,
                              .has_copies = read_number("SLURM_STEP_NUM_TASKS") > 1};
    job->begin_s = job->start ? strtod(job->start, NULL) : 0;
    job->is_in_step = slurm_is_in_step();
    job->script_pid = job->is_in_step ? 0 : read_number("SLURM_TASK_PID");
    job->copy = job->has_copies ? read_number("SLURM_PROCID") : 0;
    return true;
}

static bool ends_for_good(void)
{
    const char *state = slurm_ask_state();
    return state && !strcmp(state, "RUNNING") && slurm_find_preemption() == PREEMPTION_NONE;
}

static bool run_helper(int argc, char **argv, int *exit_code)
{
    const char *word = argc > 1 ? argv[1] : "";
    if (!strcmp(word, "reach"))
        *exit_code = slurm_reach(argc - 2, argv + 2);
    else if (argc >= 3 && !strcmp(word, "shed"))
        *exit_code = slurm_shed(argv[2], argc > 3);
    else if (argc == 2 && !strcmp(word, "hear"))
        *exit_code = slurm_hear();
    else if (argc == 2 && !strcmp(word, "watch"))
        *exit_code = slurm_watch();
    else if (argc == 2 && !strcmp(word, "limit"))
        *exit_code = slurm_follow_limit();
    else if (argc == 2 && !strcmp(word, "deputize"))
        *exit_code = slurm_deputize();
    else
        return false;
    return true;
}

static const struct batch_lending lending = {slurm_count_gpus, slurm_joined_add, slurm_joined_drop};

/* onward watches the time limit itself, because it knows how long a checkpoint takes. The signal
 * covers preemption, and a limit that is changed while the job runs. */
#define NO_KILL "#SBATCH --no-kill              # a lost node does not end the job\n"
#define SIGNAL "#SBATCH --signal=B:TERM@10     # the last call; onward knows the time limit\n"

static const char *const submit[] = {"sbatch", "--parsable", NULL};
static const struct batch_script script = {
    .program = "sbatch",
    .submit = submit,
    .before_id = "",
    .directive = "#SBATCH",
    .name_option = "--job-name=",
    .settings = NO_KILL
    "#SBATCH --requeue              # nor does the loss of the one this script runs on\n"
    "#SBATCH --open-mode=append     # one log for all starts\n",
    .warning = SIGNAL,
    .lending = NO_KILL,
    .exclude = "--exclude=",
    .begin = "",
    .has_escapes = true};

const struct batch_system slurm_batch = {.name = "Slurm",
                                         .file_name = "slurm.json",
                                         .find_job = find_job,
                                         .end_time_s = slurm_end_time_s,
                                         .hosts = slurm_hosts,
                                         .check_job = slurm_check_job,
                                         .requeue_time_s = slurm_ask_submit_time_s,
                                         .ends_for_good = ends_for_good,
                                         .script_text = slurm_script_text,
                                         .warning_lead_s = slurm_warning_lead_s,
                                         .ends_with_host = slurm_ends_with_host,
                                         .check_spare = slurm_check_spare,
                                         .has_ended = slurm_ask_has_ended,
                                         .allows_requeue = slurm_allows_requeue,
                                         .prepare_requeue = slurm_prepare_requeue,
                                         .find_preemption = slurm_find_preemption,
                                         .remaining_hosts = slurm_ask_hosts,
                                         .give_host = slurm_give_host,
                                         .shed_hosts = slurm_shed_hosts,
                                         .list_steps = slurm_list_steps,
                                         .asked_limit_s = slurm_asked_limit_s,
                                         .restore_limit = slurm_restore_limit,
                                         .delay = slurm_delay,
                                         .requeue = slurm_requeue,
                                         .avoid_hosts = slurm_avoid_hosts,
                                         .end_job = slurm_end_job,
                                         .run_helper = run_helper,
                                         .listener = &slurm_listener,
                                         .lending = &lending,
                                         .growing = &slurm_growing,
                                         .script = &script};
