/* torchrun_line.c - see torchrun_line.h. */
#include "cli/torchrun/torchrun_line.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/torchrun/torchrun_nodes.h"
#include "cli/torchrun/torchrun_script.h"
#include "fixed_ranks/command/rank_streams.h"
#include "store/io/file.h"

enum { MAX_PER_WORKER = 256, MAX_RESTARTS = 1000000, NUMBER_BYTES = 16 };

static const double max_seconds = 1e6;

const struct argp_child torchrun_line_children[] = {
    {.argp = &torchrun_argp}, {.argp = &launch_argp}, {.argp = NULL}};

error_t torchrun_line_parse_option(int key, char *text, struct argp_state *state)
{
    struct torchrun_line *options = state->input;
    /* The stored arguments keep the order in which they were given. */
    if (options->torchrun.tags_lines)
        options_pass(&options->passed, "--tee", NULL);
    options->torchrun.tags_lines = false;
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &options->torchrun;
        state->child_inputs[1] = &options->launch;
        return 0;
    case LINE_KEY_PER_WORKER:
        options_number("--nproc-per-worker", text, 1, MAX_PER_WORKER);
        options_pass(&options->passed, "--nproc-per-worker", text);
        options->has_per_worker = true;
        return 0;
    case LINE_KEY_RESTARTS:
        options_number("--gang-restarts", text, 0, MAX_RESTARTS);
        options_pass(&options->passed, "--gang-restarts", text);
        options->has_restarts = true;
        return 0;
    case LINE_KEY_GRACE:
        options_seconds("--grace", text, max_seconds);
        options_pass(&options->passed, "--grace", text);
        options->has_grace = true;
        return 0;
    case LINE_KEY_VARIABLE:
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

/* A copy of argv is parsed, because the command's own options must keep their underscores. */
void torchrun_line_parse(struct torchrun_line *options, const struct argp *argp, const char *name,
                         int argc, char **argv)
{
    static char **respelled;
    respelled = calloc((size_t)argc + 1, sizeof *respelled);
    if (!respelled)
        torchrun_refuse("out of memory");
    for (int i = 0; i < argc; i++)
        respelled[i] = torchrun_respell(argv[i]);
    options_parse(argp, name, argc, respelled, options);
}

static void pass_streams(struct torchrun_line *options, enum torchrun_option option,
                         const char *name, const char *passed_name)
{
    char *text = options->torchrun.values[option];
    if (text && rank_streams_of(text, 0) < 0)
        torchrun_refuse("%s %s: expected 0, 1, 2 or 3, or these by local rank as in 0:1,1:2", name,
                        text);
    if (text)
        options_pass(&options->passed, passed_name, text);
}

static void pass_output(struct torchrun_line *options)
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
static void pass_limits(struct torchrun_line *options, bool by_node)
{
    static char restarts[NUMBER_BYTES], torchrun_grace[] = "30";
    const char *inherited = getenv("PET_MAX_RESTARTS");
    char *grace = options->torchrun.values[TORCHRUN_SHUTDOWN];
    int given = (int)options->launch.supervise.max_restarts;
    if (given < 0 && inherited && *inherited)
        given = (int)options_number("$PET_MAX_RESTARTS", inherited, 0, MAX_RESTARTS);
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

bool torchrun_line_take(struct torchrun_line *options)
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

void torchrun_line_list(const struct torchrun_line *options, char *const *python,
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
