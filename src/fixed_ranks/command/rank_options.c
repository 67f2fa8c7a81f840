/* rank_options.c - see rank_options.h. */
#include "fixed_ranks/command/rank_options.h"

#include <argp.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/option_count.h"
#include "onward.h"

enum {
    KEY_PER_WORKER = 256,
    KEY_RESTARTS,
    KEY_GRACE,
    KEY_TEE,
    KEY_JOB_STEP,
    KEY_BY_NODE,
    KEY_VIRTUAL,
    KEY_NODES,
    KEY_NODE_RANK,
    KEY_PORT,
    KEY_VARIABLE,
    KEY_TEXTS /* the options from here on are listed in take_text() */
};

static const struct argp_option option_table[] = {
    {"nproc-per-worker", KEY_PER_WORKER, "K", 0, "ranks at each worker", 0},
    {"gang-restarts", KEY_RESTARTS, "N", 0, "start all again at most N times", 0},
    {"grace", KEY_GRACE, "SECONDS", 0, "between SIGTERM and SIGKILL", 0},
    {"tee", KEY_TEE, NULL, 0, "show the rank before each line", 0},
    {"job-step", KEY_JOB_STEP, "LAUNCHER", 0, "the site's launcher runs the command", 0},
    {"by-node", KEY_BY_NODE, NULL, 0, "behave as torchrun", 0},
    {"virtual-local-rank", KEY_VIRTUAL, NULL, 0, "each rank sees one GPU", 0},
    {"nodes", KEY_NODES, "N", 0, "this task is one of N nodes", 0},
    {"node-rank", KEY_NODE_RANK, "R", 0, "which of them", 0},
    {"master-port", KEY_PORT, "PORT", 0, "MASTER_PORT", 0},
    {"env", KEY_VARIABLE, "NAME[=VALUE]", 0, "set or remove a variable (onward-torchrun)", 0},
    {"master-addr", KEY_TEXTS, "HOST", 0, "MASTER_ADDR", 0},
    {"role", KEY_TEXTS + 1, "NAME", 0, "ROLE_NAME", 0},
    {"run-id", KEY_TEXTS + 2, "ID", 0, "TORCHELASTIC_RUN_ID", 0},
    {"log-dir", KEY_TEXTS + 3, "DIR", 0, "where redirected streams go", 0},
    {"redirects", KEY_TEXTS + 4, "STREAMS", 0, "do not show these", 0},
    {"tees", KEY_TEXTS + 5, "STREAMS", 0, "redirect these, and show them with a prefix", 0},
    {"shown-ranks", KEY_TEXTS + 6, "R,...", 0, "show only these local ranks", 0},
    {"prefix", KEY_TEXTS + 7, "TEXT", 0, "that prefix", 0},
    {NULL, 0, NULL, 0, NULL, 0}};

static error_t take_text(struct rank_settings *settings, int key, const char *value)
{
    const char **const texts[] = {&settings->address,       &settings->role,      &settings->run_id,
                                  &settings->log_directory, &settings->redirects, &settings->tees,
                                  &settings->shown_ranks,   &settings->prefix};
    if (key < KEY_TEXTS || key >= KEY_TEXTS + (int)(sizeof texts / sizeof *texts))
        return ARGP_ERR_UNKNOWN;
    *texts[key - KEY_TEXTS] = value;
    return 0;
}

static error_t add_variable(struct rank_settings *settings, const char *text)
{
    size_t count = 0;
    while (settings->variables[count])
        count++;
    if (count == RANK_MAX_VARIABLES)
        return E2BIG;
    settings->variables[count] = text;
    return 0;
}

static error_t parse_option(int key, char *value, struct argp_state *state)
{
    struct rank_settings *settings = state->input;
    switch (key) {
    case KEY_PER_WORKER:
        settings->per_worker = option_count(state, value, 1, RANK_MAX_PER_WORKER);
        return 0;
    case KEY_RESTARTS:
        settings->max_restarts = option_count(state, value, 0, 1000000);
        return 0;
    case KEY_GRACE:
        settings->grace_s = strtod(value, NULL); /* the launcher has validated the value */
        return 0;
    case KEY_JOB_STEP: /* onward's launcher reads this in the task's record. */
        return 0;
    case KEY_TEE:
        settings->tags_lines = true;
        return 0;
    case KEY_BY_NODE:
        settings->by_node = true;
        return 0;
    case KEY_VIRTUAL:
        settings->has_virtual_ranks = true;
        return 0;
    case KEY_NODES:
    case KEY_NODE_RANK:
        *(key == KEY_NODES ? &settings->nodes : &settings->node_rank) =
            option_count(state, value, 0, RANK_MAX_MEMBERS);
        return 0;
    case KEY_PORT:
        settings->port = option_count(state, value, 1, UINT16_MAX);
        return 0;
    case KEY_VARIABLE:
        return add_variable(settings, value);
    case ARGP_KEY_ARGS:
        settings->command = state->argv + state->next;
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "expected a command");
        return 0;
    default:
        return take_text(settings, key, value);
    }
}

static void print_version(FILE *stream, struct argp_state *state)
{
    (void)state;
    fprintf(stream, "%s %s\n", program_invocation_short_name, onward_version());
}

struct rank_settings rank_options_parse(int argc, char **argv)
{
    static const struct argp parser = {.options = option_table,
                                       .parser = parse_option,
                                       .args_doc = "COMMAND [ARGUMENT...]",
                                       .doc = "Runs COMMAND once a rank, as one member of a task."};
    struct rank_settings settings = {
        .per_worker = 1, .max_restarts = 3, .grace_s = 10, .role = "default"};
    argp_err_exit_status = 2;
    argp_program_version_hook = print_version;
    if (argp_parse(&parser, argc, argv, ARGP_IN_ORDER, NULL, &settings) != 0)
        exit(argp_err_exit_status);
    return settings;
}
