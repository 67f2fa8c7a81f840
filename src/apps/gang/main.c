/* main.c - onward-gang: runs a command once a rank, as one member of a task. Started by onward
 * gang. */
#include <argp.h>
#include <stdio.h>
#include <stdlib.h>

#include "apps/farm/member.h"
#include "apps/gang/gang.h"
#include "apps/gang/gang_command.h"
#include "store/rundir/rundir.h"

enum {
    KEY_PER_WORKER = 256,
    KEY_RESTARTS,
    KEY_GRACE,
    KEY_TEE,
    KEY_BY_NODE,
    KEY_VIRTUAL,
    KEY_NODES,
    KEY_NODE_RANK,
    KEY_PORT,
    KEY_TEXTS /* the options from here on are listed in take_text() */
};
enum { SUBTASKS = GANG_MAX_MEMBERS };

/* torchrun does not wait for what a rank leaves behind, such as a TensorBoard. Helpers that end
 * with their rank need a moment to clean up. */
static const double torchrun_background_s = 5;

static const struct argp_option option_table[] = {
    {"nproc-per-worker", KEY_PER_WORKER, "K", 0, "ranks at each worker", 0},
    {"gang-restarts", KEY_RESTARTS, "N", 0, "start all again at most N times", 0},
    {"grace", KEY_GRACE, "SECONDS", 0, "between SIGTERM and SIGKILL", 0},
    {"tee", KEY_TEE, NULL, 0, "show the rank before each line", 0},
    {"by-node", KEY_BY_NODE, NULL, 0, "behave as torchrun", 0},
    {"virtual-local-rank", KEY_VIRTUAL, NULL, 0, "each rank sees one GPU", 0},
    {"nodes", KEY_NODES, "N", 0, "this task is one of N nodes", 0},
    {"node-rank", KEY_NODE_RANK, "R", 0, "which of them", 0},
    {"master-port", KEY_PORT, "PORT", 0, "MASTER_PORT", 0},
    {"master-addr", KEY_TEXTS, "HOST", 0, "MASTER_ADDR", 0},
    {"role", KEY_TEXTS + 1, "NAME", 0, "ROLE_NAME", 0},
    {"run-id", KEY_TEXTS + 2, "ID", 0, "TORCHELASTIC_RUN_ID", 0},
    {"log-dir", KEY_TEXTS + 3, "DIR", 0, "where redirected streams go", 0},
    {"redirects", KEY_TEXTS + 4, "STREAMS", 0, "do not show these", 0},
    {"tees", KEY_TEXTS + 5, "STREAMS", 0, "redirect these, and show them with a prefix", 0},
    {"shown-ranks", KEY_TEXTS + 6, "R,...", 0, "show only these local ranks", 0},
    {"prefix", KEY_TEXTS + 7, "TEXT", 0, "that prefix", 0},
    {NULL, 0, NULL, 0, NULL, 0}};

static error_t take_text(struct gang_settings *settings, int key, const char *value)
{
    const char **const texts[] = {&settings->address,       &settings->role,      &settings->run_id,
                                  &settings->log_directory, &settings->redirects, &settings->tees,
                                  &settings->shown_ranks,   &settings->prefix};
    if (key < KEY_TEXTS || key >= KEY_TEXTS + (int)(sizeof texts / sizeof *texts))
        return ARGP_ERR_UNKNOWN;
    *texts[key - KEY_TEXTS] = value;
    return 0;
}

static error_t parse_option(int key, char *value, struct argp_state *state)
{
    struct gang_settings *settings = state->input;
    switch (key) {
    case KEY_PER_WORKER:
        settings->per_worker = member_option_count(state, value, 1, GANG_MAX_PER_WORKER);
        return 0;
    case KEY_RESTARTS:
        settings->max_restarts = member_option_count(state, value, 0, 1000000);
        return 0;
    case KEY_GRACE:
        settings->grace_s = strtod(value, NULL); /* the launcher has validated the value */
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
            member_option_count(state, value, 0, GANG_MAX_MEMBERS);
        return 0;
    case KEY_PORT:
        settings->port = member_option_count(state, value, 1, UINT16_MAX);
        return 0;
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

static void gang_changed(void *context)
{
    (void)context; /* messages are repeated, so a change needs no action */
}

static const struct onward_service service = {NULL,         gang_lead,  gang_members,
                                              gang_request, gang_serve, gang_take_answer,
                                              gang_changed, gang_idle};

static void open_parts(struct member *member, struct onward *ow)
{
    gang_control_open(member->control, ow);
    gang_worker_open(member->worker, ow);
}

static int work(struct member *member, struct onward *ow)
{
    return gang_work(member->worker, ow);
}

static int start(const struct gang_settings *settings, const struct onward_options *defaults,
                 struct runner **runners)
{
    static const struct member_program program = {"onward-gang", &service, open_parts, work};
    struct onward_options options = *defaults;
    struct member member = {gang_control_create(settings), gang_worker_create(settings, runners),
                            settings};
    options.subtask_count = SUBTASKS; /* enough for any number of workers */
    options.step_count = RUNDIR_ENDLESS_STEPS;
    options.program = "gang";
    int code = member_take_part(&program, &member, &options);
    gang_control_destroy(member.control);
    gang_worker_destroy(member.worker);
    return code;
}

static int start_runners(const struct gang_settings *settings, struct runner **runners,
                         struct error *error)
{
    for (uint32_t i = 0; i < settings->per_worker; i++) {
        struct runner_settings runner = {.order_bytes = sizeof(struct gang_order),
                                         .grace_s = settings->grace_s,
                                         .background_s =
                                             settings->by_node ? torchrun_background_s : 0,
                                         .context = gang_command_create(settings),
                                         .setup = gang_command_setup,
                                         .prepare = gang_command_prepare};
        if (!runner.context)
            return error_set(error, ONWARD_ERR_MEMORY, "no memory to start");
        int code = runner_start(&runner, &runners[i], error);
        gang_command_destroy(runner.context);
        if (code != ONWARD_OK)
            return code;
    }
    return ONWARD_OK;
}

static void print_version(FILE *stream, struct argp_state *state)
{
    (void)state;
    fprintf(stream, "onward-gang %s\n", onward_version());
}

int main(int argc, char **argv)
{
    static const struct argp parser = {.options = option_table,
                                       .parser = parse_option,
                                       .args_doc = "COMMAND [ARGUMENT...]",
                                       .doc = "Runs COMMAND once a rank, as one member of a task "
                                              "of onward gang."};
    static struct runner *runners[GANG_MAX_PER_WORKER];
    struct gang_settings settings = {
        .per_worker = 1, .max_restarts = 3, .grace_s = 10, .role = "default"};
    struct onward_options options;
    struct error error = {0};
    argp_err_exit_status = 2;
    argp_program_version_hook = print_version;
    argp_parse(&parser, argc, argv, ARGP_IN_ORDER, NULL, &settings);
    onward_options_init(&options);
    settings.task = options.task ? options.task : "task";
    int code = start_runners(&settings, runners, &error);
    if (code == ONWARD_OK)
        code = start(&settings, &options, runners);
    else
        fprintf(stderr, "onward-gang: %s\n", error.text);
    for (uint32_t i = 0; i < settings.per_worker; i++)
        runner_stop(runners[i], true);
    return onward_exit_code(code);
}
