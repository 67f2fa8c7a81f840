/* verb_gang.c - onward gang: one command a rank, with the environment of torchrun. */
#include <jansson.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/say.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/farm/gang_conclude.h"
#include "cli/options/launch_arguments.h"
#include "cli/start/start.h"
#include "cli/verbs/new_task.h"
#include "cli/verbs/verb.h"
#include "launch/programs/find.h"

enum { KEY_PER_WORKER = 1024, KEY_RESTARTS, KEY_GRACE, KEY_TEE, MAX_PER_WORKER = 256 };
enum { MAX_GANG_RESTARTS = 1000000 };

static const double max_seconds = 1e6;

struct gang_options {
    struct launch_options launch;
    struct passed_options passed; /* to onward-gang */
    char **command;
    uint32_t command_count;
};

static error_t parse_gang(int key, char *text, struct argp_state *state)
{
    struct gang_options *options = state->input;
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &options->launch;
        return 0;
    case KEY_PER_WORKER:
        options_number("--nproc-per-worker", text, 1, MAX_PER_WORKER);
        options_pass(&options->passed, "--nproc-per-worker", text);
        return 0;
    case KEY_RESTARTS:
        options_number("--gang-restarts", text, 0, MAX_GANG_RESTARTS);
        options_pass(&options->passed, "--gang-restarts", text);
        return 0;
    case KEY_GRACE:
        options_seconds("--grace", text, max_seconds);
        options_pass(&options->passed, "--grace", text);
        return 0;
    case KEY_TEE:
        options_pass(&options->passed, "--tee", NULL);
        return 0;
    case ARGP_KEY_ARGS:
        options->command = state->argv + state->next;
        options->command_count = (uint32_t)(state->argc - state->next);
        return 0;
    case ARGP_KEY_NO_ARGS:
        options_refuse("gang: expected a command, as in `onward gang -n 2 -- python3 train.py'");
    case ARGP_KEY_SUCCESS:
        if (options->launch.step_count >= 0)
            options_refuse("gang: --steps: a gang runs until its command ends");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_option option_table[] = {
    OPTIONS_FIRST("workers nproc-per-worker hosts task gang-restarts tee"),
    OPTIONS_WITHOUT("steps checkpoint keep keep-every keep-best verify"),
    {"nproc-per-worker", KEY_PER_WORKER, "K", 0, "run K ranks at each worker (default 1)", 0},
    {"gang-restarts", KEY_RESTARTS, "N", 0,
     "start all again when a rank failed, at most N times (default 3)", 0},
    {"grace", KEY_GRACE, "SECONDS", 0, "between SIGTERM and SIGKILL (default 10)", 0},
    {"tee", KEY_TEE, NULL, 0, "show the outputs too, each line with its rank", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp_child children[] = {{.argp = &launch_argp}, {.argp = NULL}};
static const struct argp gang_argp = {
    .options = option_table,
    .parser = parse_gang,
    .args_doc = "COMMAND [ARGUMENT...]",
    .doc = "Runs COMMAND once a rank, with the environment of torchrun, and starts all again under "
           "new ranks when one fails or the lineup changes.",
    .children = children,
};

static int gang_main(int argc, char **argv)
{
    struct gang_options options = {.passed.verb = "gang"};
    char path[PATH_MAX];
    struct error error;
    launch_options_init(&options.launch);
    options_parse(&gang_argp, "onward gang", argc, argv, &options);
    if (find_program(options.command[0], path, sizeof path, &error) != ONWARD_OK)
        return say_error(&error);
    uint32_t count = options.passed.count + 1 + options.command_count;
    char **arguments = calloc(count, sizeof *arguments);
    if (!arguments)
        options_refuse("gang: out of memory");
    memcpy(arguments, options.passed.words, options.passed.count * sizeof *arguments);
    arguments[options.passed.count] = (char *)"--";
    memcpy(arguments + options.passed.count + 1, options.command,
           options.command_count * sizeof *arguments);
    struct task_record record = new_task(&options.launch, "gang", options.command[0]);
    record.arguments = arguments;
    record.argument_count = count;
    int exit_code = start_task(&options.launch, &record, false);
    exit_code = gang_conclude(&options.launch, &record, exit_code);
    launch_options_clear(&options.launch);
    free(arguments);
    return exit_code;
}

const struct verb verb_gang = {"gang", "run a command once a rank, as torchrun does", gang_main};
