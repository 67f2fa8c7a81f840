/* verb_torchrun.c - onward torchrun: runs a script once a rank, with the environment of torchrun.
 * The members save the script's state, and restore it. */
#include <stdlib.h>

#include "base/say.h"
#include "cli/base/option_list.h"
#include "cli/torchrun/torchrun_line.h"
#include "cli/torchrun/torchrun_script.h"
#include "cli/verbs/new_task.h"
#include "cli/verbs/verb.h"

static const double default_wait_s = 300;

static const struct argp_option script_option_table[] = {
    OPTIONS_FIRST("nproc-per-node nnodes hosts module task"),
    OPTIONS_WITHOUT("steps verify replace recovery"),
    OPTIONS_INSTEAD("workers min max", "--nnodes and --nproc-per-node"),
    {"grace", LINE_KEY_GRACE, "SECONDS", 0,
     "between SIGTERM and SIGKILL, for a script that does not train (default 30)", 0},
    {"env", LINE_KEY_VARIABLE, "NAME[=VALUE]", 0,
     "set this variable for the ranks, or remove it; a resume does so, too", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp script_argp = {
    .options = script_option_table,
    .parser = torchrun_line_parse_option,
    .args_doc = "SCRIPT [ARGUMENT...]",
    .doc = "Takes the place of torchrun, with its options. Copies the variables of the unchanged "
           "SCRIPT "
           "now and then. After a failure all ranks start again, and resume from that step.",
    .children = torchrun_line_children,
};

/* The record counts ranks, where the line counts nodes. */
static int start_script(struct torchrun_line *options, char **command)
{
    struct launch_options *launch = &options->launch;
    char *python[TORCHRUN_PYTHON_WORDS];
    uint32_t taken = 0, count = torchrun_python_words(&options->torchrun, command[0], python);
    count = count ? count : torchrun_unwrap(command, python, &taken);
    if (count == 0)
        say("warning: %s is no script of Python, so onward saves none of its state", command[0]);
    struct task_record record = new_task(launch, "torchrun", command[count == 2 ? taken : 0]);
    torchrun_line_list(options, python, count, command + taken, &record);
    record.recovery = (char *)"world";
    record.workers = launch->workers * options->per_node;
    record.min_workers *= options->per_node;
    record.lost_hosts.wait_s = launch->hosts.wait_s < 0 ? default_wait_s : launch->hosts.wait_s;
    launch->workers = launch->min_workers = launch->max_workers = 0;
    int exit_code = new_task_start(launch, &record);
    free(record.arguments);
    return exit_code;
}

/* --max-restarts counts all restarts here. As under torchrun, it also covers a failure before the
 * first step; without the option such a failure ends the task. */
static int torchrun_main(int argc, char **argv)
{
    struct torchrun_line options = {.passed.verb = "torchrun", .per_node = 1};
    struct launch_options *launch = &options.launch;
    launch_options_init(launch);
    torchrun_line_parse(&options, &script_argp, "onward torchrun", argc, argv);
    int64_t restarts = launch->supervise.max_restarts;
    bool starts = torchrun_line_take(&options);
    launch->supervise.max_restarts = restarts;
    int exit_code = starts ? start_script(&options, argv + options.command_at) : 0;
    launch_options_clear(launch);
    return exit_code;
}

const struct verb verb_torchrun = {
    "torchrun", "run an unchanged script of torchrun through failures", torchrun_main};
