/* verb_run.c - onward run: supervises a program until its task is complete. Without --plain or
 * --elastic, the program's file shows whether it uses libonward (library_use.h). */
#include <limits.h>

#include "base/say.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/options/launch_arguments.h"
#include "cli/start/start.h"
#include "cli/verbs/new_task.h"
#include "cli/verbs/verb.h"
#include "launch/programs/find.h"
#include "launch/programs/library_use.h"
#include "launch/programs/python_use.h"

enum { KEY_PLAIN = 1024, KEY_ELASTIC, KEY_RESTART_COMMAND, KEY_RESTART_FILE, KEY_DONE_FILE };

struct run_input {
    struct launch_options launch;
    bool is_plain, is_elastic; /* find_kind decides if neither option was given */
    struct task_plain plain;   /* an option that was not given is "" */
    char **program;
    uint32_t program_count;
};

static char *check_not_empty(const char *option, char *text)
{
    if (!*text)
        options_refuse("run: %s: expected a text that is not empty", option);
    return text;
}

static error_t parse_run(int key, char *text, struct argp_state *state)
{
    struct run_input *input = state->input;
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &input->launch;
        return 0;
    case KEY_PLAIN:
        input->is_plain = true;
        return 0;
    case KEY_ELASTIC:
        input->is_elastic = true;
        return 0;
    case KEY_RESTART_COMMAND:
        input->plain.restart_command = check_not_empty("--restart-cmd", text);
        return 0;
    case KEY_RESTART_FILE:
        input->plain.restart_file = check_not_empty("--restart-file", text);
        return 0;
    case KEY_DONE_FILE:
        input->plain.done_file = check_not_empty("--done-file", text);
        return 0;
    case ARGP_KEY_ARGS: /* the program and all words after it */
        input->program = state->argv + state->next;
        input->program_count = (uint32_t)(state->argc - state->next);
        return 0;
    case ARGP_KEY_NO_ARGS:
        options_refuse("run: expected a program, as in `onward run -n 4 -- PROGRAM ARGUMENTS'");
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_option option_table[] = {
    OPTIONS_FIRST("workers hosts task dir checkpoint min"),
    {"plain", KEY_PLAIN, NULL, 0,
     "PROGRAM does not use libonward (default: as its file and libraries tell)", 0},
    {"elastic", KEY_ELASTIC, NULL, 0, "PROGRAM uses libonward, or starts one that does", 0},
    {"restart-cmd", KEY_RESTART_COMMAND, "CMD", 0,
     "plain: after a restart or a resume run CMD by the shell in place of PROGRAM", 0},
    {"restart-file", KEY_RESTART_FILE, "PATTERN", 0,
     "plain: what PROGRAM restarts from; --restart-cmd is run only where such a file is", 0},
    {"done-file", KEY_DONE_FILE, "FILE", 0,
     "plain: the task is complete when FILE is there (default: when all ranks ended with 0)", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp_child children[] = {{.argp = &launch_argp}, {.argp = NULL}};
static const struct argp run_argp = {
    .options = option_table,
    .parser = parse_run,
    .args_doc = "PROGRAM [ARGUMENT...]",
    .doc = "Runs PROGRAM under mpirun, and keeps it going until its task is complete: one that "
           "uses libonward from the newest step, any other (plain) from its own restart files.",
    .children = children,
};

static void refuse_one(bool is_given, const char *option, const char *why)
{
    if (is_given)
        options_refuse("run: %s: %s", option, why);
}

static void check_plain(const struct run_input *input)
{
    static const char why[] = "expected a program that uses libonward (--elastic)";
    const struct launch_options *launch = &input->launch;
    refuse_one(launch->spares > 0, "--spares", why);
    refuse_one(launch->step_count >= 0, "--steps", why);
    refuse_one(launch->checkpoints.interval != NULL, "--checkpoint", why);
    refuse_one(launch->checkpoints.keep > 0, "--keep", why);
    refuse_one(launch->checkpoints.keep_every >= 0, "--keep-every", why);
    refuse_one(launch->checkpoints.keep_best != NULL, "--keep-best", why);
    refuse_one(launch->replace != NULL, "--replace", why);
    refuse_one(launch->recovery != NULL, "--recovery", why);
    refuse_one(launch->verify != NULL, "--verify", why);
    refuse_one(launch->inject != NULL, "--inject", why);
}

static void check_elastic(const struct run_input *input)
{
    static const char why[] = "PROGRAM uses libonward: expected --plain with it";
    refuse_one(*input->plain.restart_command, "--restart-cmd", why);
    refuse_one(*input->plain.restart_file, "--restart-file", why);
    refuse_one(*input->plain.done_file, "--done-file", why);
}

/* Decides whether the program is plain or elastic, and refuses the options of the other kind. */
static int find_kind(struct run_input *input, struct error *error)
{
    char path[PATH_MAX];
    int code = find_program(input->program[0], path, sizeof path, error);
    if (code != ONWARD_OK)
        return code;
    refuse_one(input->is_plain && input->is_elastic, "--plain with --elastic",
               "expected one of them");
    if (!input->is_elastic)
        input->is_plain =
            input->is_plain ||
            !(library_is_used(path) || python_program(input->program, input->program_count));
    if (input->is_plain)
        check_plain(input);
    else
        check_elastic(input);
    return ONWARD_OK;
}

static int run_main(int argc, char **argv)
{
    struct run_input input = {.plain = {(char *)"", (char *)"", (char *)""}};
    struct error error;
    launch_options_init(&input.launch);
    options_parse(&run_argp, "onward run", argc, argv, &input);
    if (find_kind(&input, &error) != ONWARD_OK)
        return say_error(&error);
    const char *script = python_program(input.program, input.program_count);
    struct task_record record = new_task(&input.launch, input.is_plain ? "plain" : "run",
                                         script ? script : input.program[0]);
    record.arguments = input.program;
    record.argument_count = input.program_count;
    record.plain = input.plain;
    int exit_code = start_task(&input.launch, &record, false);
    launch_options_clear(&input.launch);
    return exit_code;
}

const struct verb verb_run = {"run", "run a program under supervision until its task is complete",
                              run_main};
