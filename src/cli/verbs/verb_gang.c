/* verb_gang.c - onward torchrun and onward gang: one command a rank, with the environment of
 * torchrun. The first verb also saves the state of a script, and restores it.
 *
 * A line with a bare script or an option of torchrun means what it means to torchrun. A gang with
 * -n or --nproc-per-worker counts workers instead of nodes, and keeps onward's defaults. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/gang/gang_streams.h"
#include "base/say.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/gang/gang_conclude.h"
#include "cli/gang/torchrun_nodes.h"
#include "cli/gang/torchrun_script.h"
#include "cli/options/launch_options.h"
#include "cli/start/start.h"
#include "cli/verbs/new_task.h"
#include "cli/verbs/verb.h"
#include "launch/programs/find.h"
#include "store/io/file.h"

enum { KEY_PER_WORKER = 1024, KEY_RESTARTS, KEY_GRACE, KEY_VARIABLE, MAX_PER_WORKER = 256 };
enum { MAX_GANG_RESTARTS = 1000000, NUMBER_BYTES = 16 };

static const double max_seconds = 1e6, default_wait_s = 300;

struct gang_options {
    struct launch_options launch;
    struct torchrun_options torchrun;
    struct passed_options passed; /* to onward-gang */
    int command_at;               /* the index of the command in argv */
    uint32_t per_node;
    bool has_per_worker, has_restarts, has_grace;
};

static error_t parse_gang(int key, char *text, struct argp_state *state)
{
    struct gang_options *options = state->input;
    /* The stored arguments keep the order in which they were given. */
    if (options->torchrun.tags_lines)
        options_pass(&options->passed, "--tee", NULL);
    options->torchrun.tags_lines = false;
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &options->torchrun;
        state->child_inputs[1] = &options->launch;
        return 0;
    case KEY_PER_WORKER:
        options_number("--nproc-per-worker", text, 1, MAX_PER_WORKER);
        options_pass(&options->passed, "--nproc-per-worker", text);
        options->has_per_worker = true;
        return 0;
    case KEY_RESTARTS:
        options_number("--gang-restarts", text, 0, MAX_GANG_RESTARTS);
        options_pass(&options->passed, "--gang-restarts", text);
        options->has_restarts = true;
        return 0;
    case KEY_GRACE:
        options_seconds("--grace", text, max_seconds);
        options_pass(&options->passed, "--grace", text);
        options->has_grace = true;
        return 0;
    case KEY_VARIABLE:
        if (strcspn(text, "=") == 0)
            torchrun_refuse("--env %s: expected NAME=VALUE or NAME", text);
        if (asprintf(&text, "--env=%s", text) < 0) /* The word lasts as long as the process. */
            torchrun_refuse("out of memory");
        options_pass(&options->passed, text, NULL);
        return 0;
    case ARGP_KEY_ARGS:
        options->command_at = state->next;
        return 0;
    case ARGP_KEY_NO_ARGS:
        torchrun_refuse("expected a script or a command, as in `onward %s --nproc-per-node 2 "
                        "train.py'",
                        torchrun_verb);
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_option option_table[] = {
    OPTIONS_FIRST("nproc-per-node nnodes hosts module workers task"),
    OPTIONS_WITHOUT("steps checkpoint keep keep-every keep-best verify"),
    {"nproc-per-worker", KEY_PER_WORKER, "K", 0, "run K ranks at each worker (default 1)", 0},
    {"gang-restarts", KEY_RESTARTS, "N", 0,
     "start all again when a rank failed, at most N times (default 3); in a line of torchrun this "
     "is --max-restarts (default 0)",
     0},
    {"grace", KEY_GRACE, "SECONDS", 0, "between SIGTERM and SIGKILL (default 10)", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp_child children[] = {
    {.argp = &torchrun_argp}, {.argp = &launch_argp}, {.argp = NULL}};
static const struct argp gang_argp = {
    .options = option_table,
    .parser = parse_gang,
    .args_doc = "SCRIPT [ARGUMENT...]\n-n N -- COMMAND [ARGUMENT...]",
    .doc = "Takes the place of torchrun, with its options. Runs SCRIPT or COMMAND once a rank, and "
           "starts all again under new ranks when one fails or the lineup changes.",
    .children = children,
};

static const struct argp_option script_option_table[] = {
    OPTIONS_FIRST("nproc-per-node nnodes hosts module task"),
    OPTIONS_WITHOUT("steps verify replace recovery"),
    OPTIONS_INSTEAD("workers min max", "--nnodes and --nproc-per-node"),
    {"grace", KEY_GRACE, "SECONDS", 0,
     "between SIGTERM and SIGKILL, for a script that does not train (default 30)", 0},
    {"env", KEY_VARIABLE, "NAME[=VALUE]", 0,
     "set this variable for the ranks, or remove it; a resume does so, too", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp script_argp = {
    .options = script_option_table,
    .parser = parse_gang,
    .args_doc = "SCRIPT [ARGUMENT...]",
    .doc = "Takes the place of torchrun, with its options. Copies the variables of the unchanged "
           "SCRIPT "
           "now and then. After a failure all ranks start again, and go on from that step.",
    .children = children,
};

/* A copy of argv is parsed, because the command's own options must keep their underscores. */
static void parse(struct gang_options *options, const struct argp *argp, const char *name, int argc,
                  char **argv)
{
    static char **respelled;
    respelled = calloc((size_t)argc + 1, sizeof *respelled);
    if (!respelled)
        torchrun_refuse("out of memory");
    for (int i = 0; i < argc; i++)
        respelled[i] = torchrun_respell(argv[i]);
    options_parse(argp, name, argc, respelled, options);
}

static void pass_streams(struct gang_options *options, enum torchrun_option option,
                         const char *name, const char *passed_name)
{
    char *text = options->torchrun.values[option];
    if (text && gang_streams_of(text, 0) < 0)
        torchrun_refuse("%s %s: expected 0, 1, 2 or 3, or these by local rank as in 0:1,1:2", name,
                        text);
    if (text)
        options_pass(&options->passed, passed_name, text);
}

static void pass_output(struct gang_options *options)
{
    char *const *values = options->torchrun.values;
    char *directory = values[TORCHRUN_LOG_DIR], *filter = values[TORCHRUN_FILTER];
    char *prefix = values[TORCHRUN_PREFIX] ? values[TORCHRUN_PREFIX]
                                           : getenv("TORCHELASTIC_LOG_LINE_PREFIX_TEMPLATE");
    pass_streams(options, TORCHRUN_REDIRECTS, "--redirects", "--redirects");
    pass_streams(options, TORCHRUN_TEE, "--tee", "--tees");
    if (filter && filter[strspn(filter, "0123456789, ")])
        torchrun_refuse("--local-ranks-filter %s: expected numbers, as in 0,1", filter);
    if (filter && *filter)
        options_pass(&options->passed, "--shown-ranks", filter);
    if (prefix && *prefix)
        options_pass(&options->passed, "--prefix", prefix);
    if (!directory || !*directory || !strcmp(directory, "/dev/null"))
        return;
    struct error error;
    if (file_make_user_directories(directory, &error) != ONWARD_OK)
        torchrun_refuse("--log-dir: %s", error.text);
    options_pass(&options->passed, "--log-dir", directory);
}

/* --max-restarts counts failed ranks for torchrun, and starts of mpirun for onward. */
static void pass_limits(struct gang_options *options, bool by_node)
{
    static char restarts[NUMBER_BYTES], torchrun_grace[] = "30";
    const char *inherited = getenv("PET_MAX_RESTARTS");
    char *grace = options->torchrun.values[TORCHRUN_SHUTDOWN];
    int given = (int)options->launch.supervise.max_restarts;
    if (given < 0 && inherited && *inherited)
        given = (int)options_number("$PET_MAX_RESTARTS", inherited, 0, MAX_GANG_RESTARTS);
    snprintf(restarts, sizeof restarts, "%d", given < 0 ? 0 : given);
    if (!options->has_restarts && (by_node || given >= 0)) {
        options_pass(&options->passed, "--gang-restarts", restarts);
        options->launch.supervise.max_restarts = -1;
    }
    grace = grace ? grace : getenv("TORCH_ELASTIC_SHUTDOWN_TIMEOUT");
    if (grace && strcmp(grace, "0") != 0)
        options_seconds("--shutdown-timeout", grace, max_seconds);
    if (!options->has_grace && (grace || by_node))
        options_pass(&options->passed, "--grace", grace ? grace : torchrun_grace);
}

/* Returns false if another copy of onward runs the ranks. */
static bool take_torchrun(struct gang_options *options)
{
    static char ranks[NUMBER_BYTES];
    struct torchrun_options *torchrun = &options->torchrun;
    bool by_node = !options->launch.workers && !options->has_per_worker;
    if (!by_node && (torchrun->values[TORCHRUN_NNODES] || torchrun->values[TORCHRUN_NPROC]))
        torchrun_refuse("expected either --nnodes and --nproc-per-node, or -n and "
                        "--nproc-per-worker");
    torchrun_read_environment(torchrun);
    if (by_node && !torchrun_place(torchrun, &options->launch, &options->passed))
        return false;
    if (by_node && torchrun->values[TORCHRUN_NPROC]) {
        options->per_node = torchrun_count_ranks(torchrun->values[TORCHRUN_NPROC], MAX_PER_WORKER);
        snprintf(ranks, sizeof ranks, "%u", options->per_node);
        options_pass(&options->passed, "--nproc-per-worker", ranks);
    }
    if (torchrun->values[TORCHRUN_ROLE])
        options_pass(&options->passed, "--role", torchrun->values[TORCHRUN_ROLE]);
    if (torchrun->values[TORCHRUN_VIRTUAL_RANK])
        options_pass(&options->passed, "--virtual-local-rank", NULL);
    torchrun_pass_rendezvous(torchrun, &options->launch, &options->passed);
    pass_output(options);
    pass_limits(options, by_node);
    return true;
}

/* Lists the options and the command for the members. The caller frees record->arguments. */
static void list_arguments(const struct gang_options *options, char *const *python,
                           uint32_t python_count, char *const *command, struct task_record *record)
{
    uint32_t count = options->passed.count, command_count = 0;
    while (command[command_count])
        command_count++;
    char **arguments = calloc(count + 2 + python_count + command_count, sizeof *arguments);
    if (!arguments)
        torchrun_refuse("out of memory");
    memcpy(arguments, options->passed.words, count * sizeof *arguments);
    arguments[count++] = (char *)"--";
    memcpy(arguments + count, python, python_count * sizeof *arguments);
    memcpy(arguments + count + python_count, command, command_count * sizeof *arguments);
    record->arguments = arguments;
    record->argument_count = count + python_count + command_count;
}

static int start_gang(struct gang_options *options, bool is_torchrun, char **command)
{
    char *python[TORCHRUN_PYTHON_WORDS];
    struct task_record record = new_task(&options->launch, "gang", command[0]);
    uint32_t count =
        is_torchrun ? torchrun_python_words(&options->torchrun, command[0], python) : 0;
    list_arguments(options, python, count, command, &record);
    int exit_code = start_task(&options->launch, &record, false);
    exit_code = gang_conclude(&options->launch, &record, exit_code);
    free(record.arguments);
    return exit_code;
}

/* The record counts ranks, where the line counts nodes. */
static int start_script(struct gang_options *options, char **command)
{
    struct launch_options *launch = &options->launch;
    char *python[TORCHRUN_PYTHON_WORDS];
    uint32_t taken = 0, count = torchrun_python_words(&options->torchrun, command[0], python);
    count = count ? count : torchrun_unwrap(command, python, &taken);
    if (count == 0)
        say("warning: %s is no script of Python, so onward saves none of its state: after a "
            "failure it "
            "begins anew",
            command[0]);
    struct task_record record = new_task(launch, "torchrun", command[count == 2 ? taken : 0]);
    list_arguments(options, python, count, command + taken, &record);
    record.recovery = (char *)"world";
    record.workers = launch->workers * options->per_node;
    record.min_workers *= options->per_node;
    record.lost_hosts.wait_s = launch->hosts.wait_s < 0 ? default_wait_s : launch->hosts.wait_s;
    launch->workers = launch->min_workers = launch->max_workers = 0;
    int exit_code = start_task(launch, &record, false);
    free(record.arguments);
    return exit_code;
}

static int gang_main(int argc, char **argv)
{
    struct gang_options options = {.passed.verb = "gang"};
    char path[PATH_MAX];
    struct error error;
    launch_options_init(&options.launch);
    parse(&options, &gang_argp, "onward gang", argc, argv);
    char **command = argv + options.command_at;
    bool is_torchrun = options.torchrun.is_given || torchrun_is_script(command[0]);
    if (!is_torchrun && find_program(command[0], path, sizeof path, &error) != ONWARD_OK)
        options_refuse("%s", error.text);
    bool starts = !is_torchrun || take_torchrun(&options);
    int exit_code = starts ? start_gang(&options, is_torchrun, command) : 0;
    launch_options_clear(&options.launch);
    return exit_code;
}

/* --max-restarts counts all restarts here. As under torchrun, it also covers a failure before the
 * first step; without the option such a failure ends the task. */
static int torchrun_main(int argc, char **argv)
{
    struct gang_options options = {.passed.verb = "torchrun", .per_node = 1};
    struct launch_options *launch = &options.launch;
    torchrun_verb = options.passed.verb;
    launch_options_init(launch);
    parse(&options, &script_argp, "onward torchrun", argc, argv);
    int64_t restarts = launch->supervise.max_restarts;
    bool starts = take_torchrun(&options);
    launch->supervise.max_restarts = restarts;
    int exit_code = starts ? start_script(&options, argv + options.command_at) : 0;
    launch_options_clear(launch);
    return exit_code;
}

const struct verb verb_torchrun = {
    "torchrun", "run an unchanged script of torchrun through failures", torchrun_main};
const struct verb verb_gang = {"gang", "run a command once a rank, as torchrun does", gang_main};
