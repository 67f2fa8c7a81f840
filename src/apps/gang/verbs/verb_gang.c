/* verb_gang.c - onward gang: one command a rank, with the environment of torchrun.
 *
 * A line with a bare script or an option of torchrun means what it means to torchrun. A gang with
 * -n or --nproc-per-worker counts workers instead of nodes, and keeps onward's defaults. */
#include <limits.h>
#include <stdlib.h>

#include "apps/gang/gang_kind.h"
#include "apps/gang/verbs/gang_conclude.h"
#include "cli/base/option_list.h"
#include "cli/start/start.h"
#include "cli/torchrun/torchrun_line.h"
#include "cli/torchrun/torchrun_script.h"
#include "cli/verbs/app.h"
#include "cli/verbs/new_task.h"
#include "cli/verbs/verb.h"
#include "launch/follow/event.h"
#include "launch/programs/find.h"
#include "store/rundir/run_file.h"

static const struct argp_option option_table[] = {
    OPTIONS_FIRST("nproc-per-node nnodes hosts module workers task"),
    OPTIONS_WITHOUT("steps checkpoint keep keep-every keep-best verify"),
    {"nproc-per-worker", LINE_KEY_PER_WORKER, "K", 0, "run K ranks at each worker (default 1)", 0},
    {"gang-restarts", LINE_KEY_RESTARTS, "N", 0,
     "start all again when a rank failed, at most N times (default 3); in a line of torchrun this "
     "is --max-restarts (default 0)",
     0},
    {"grace", LINE_KEY_GRACE, "SECONDS", 0, "between SIGTERM and SIGKILL (default 10)", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp gang_argp = {
    .options = option_table,
    .parser = torchrun_line_parse_option,
    .args_doc = "SCRIPT [ARGUMENT...]\n-n N -- COMMAND [ARGUMENT...]",
    .doc = "Takes the place of torchrun, with its options. Runs SCRIPT or COMMAND once a rank, and "
           "starts all again under new ranks when one fails or the workers change.",
    .children = torchrun_line_children,
};

static int start_gang(struct torchrun_line *options, bool is_torchrun, char **command)
{
    char *python[TORCHRUN_PYTHON_WORDS];
    struct task_record record = new_task(&options->launch, gang_kind.name, command[0]);
    uint32_t count =
        is_torchrun ? torchrun_python_words(&options->torchrun, command[0], python) : 0;
    torchrun_line_list(options, python, count, command, &record);
    int exit_code = start_task(&options->launch, &record, false);
    exit_code = gang_conclude(&options->launch, &record, exit_code);
    free(record.arguments);
    return exit_code;
}

static int gang_main(int argc, char **argv)
{
    struct torchrun_line options = {.passed.verb = "gang"};
    char path[PATH_MAX];
    struct error error;
    torchrun_verb = options.passed.verb;
    launch_options_init(&options.launch);
    torchrun_line_parse(&options, &gang_argp, "onward gang", argc, argv);
    char **command = argv + options.command_at;
    bool is_torchrun = options.torchrun.is_given || torchrun_is_script(command[0]);
    if (!is_torchrun && find_program(command[0], path, sizeof path, &error) != ONWARD_OK)
        options_refuse("%s", error.text);
    bool starts = !is_torchrun || torchrun_line_take(&options);
    int exit_code = starts ? start_gang(&options, is_torchrun, command) : 0;
    launch_options_clear(&options.launch);
    return exit_code;
}

static int resume_gang(struct launch_options *options, struct task_record *record)
{
    return gang_conclude(options, record, start_task(options, record, true));
}

/* Adds how often the ranks were started again. */
static void report_restarts(const char *run, json_t *facts)
{
    json_t *gang = run_file_load(run, "gang.json");
    json_object_set_new(facts, "gang_restarts", json_integer(event_number(gang, "restarts")));
    json_decref(gang);
}

const struct app app_gang = {.kind = &gang_kind, .resume = resume_gang, .report = report_restarts};

const struct verb verb_gang = {"gang", "run a command once a rank, as torchrun does", gang_main};
