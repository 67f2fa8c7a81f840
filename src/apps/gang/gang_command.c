/* gang_command.c - turns a gang_order into a command with torchrun's environment variables. This
 * code runs in the runner. */
#include <stdio.h>
#include <stdlib.h>

#include "apps/gang/gang.h"
#include "apps/gang/gang_command.h"

enum { VARIABLES = 18, RUN_BYTES = 4000, VARIABLE_BYTES = RUN_BYTES + 64 };

static char one_thread[] = "OMP_NUM_THREADS=1";
static char handles_errors[] = "TORCH_NCCL_ASYNC_ERROR_HANDLING=1";

struct gang_command {
    char *const *arguments;
    char **environment;
    /* The environment's last entry, for OMP_NUM_THREADS; NULL if the user has set that variable. */
    char **threads;
    const char *task;
    char run[RUN_BYTES];
    char variables[VARIABLES][VARIABLE_BYTES];
    char output[RUNNER_PATH_BYTES], error_output[RUNNER_PATH_BYTES];
};

void gang_command_destroy(struct gang_command *command)
{
    if (!command)
        return;
    free(command->environment);
    free(command);
}

void gang_command_setup(void *context, const void *run, size_t size)
{
    struct gang_command *command = context;
    snprintf(command->run, sizeof command->run, "%.*s", (int)size, (const char *)run);
}

void gang_log_path(const char *run, uint32_t rank, const char *kind, char *path, size_t path_bytes)
{
    snprintf(path, path_bytes, "%s/logs/rank-%u.%s", run, rank, kind);
}

static void set_text(struct gang_command *command, int place, const char *name, const char *value)
{
    snprintf(command->variables[place], VARIABLE_BYTES, "%s=%s", name, value);
}

/* Sets torchrun's variables, with one role for all ranks, and then onward's own. */
static void set_variables(struct gang_command *command, const struct gang_order *order)
{
    const struct {
        const char *name;
        uint32_t value;
    } numbers[] = {{"RANK", order->name.id},
                   {"WORLD_SIZE", order->world_size},
                   {"LOCAL_RANK", order->local_rank},
                   {"LOCAL_WORLD_SIZE", order->local_world_size},
                   {"GROUP_RANK", order->group_rank},
                   {"GROUP_WORLD_SIZE", order->group_world_size},
                   {"ROLE_RANK", order->name.id},
                   {"ROLE_WORLD_SIZE", order->world_size},
                   {"MASTER_PORT", order->port},
                   {"TORCHELASTIC_RESTART_COUNT", order->restarts},
                   {"TORCHELASTIC_MAX_RESTARTS", order->max_restarts},
                   {"ONWARD_GENERATION", order->name.attempt},
                   {"ONWARD_RANK", order->name.id}};
    int count = 0;
    for (; count < (int)(sizeof numbers / sizeof *numbers); count++)
        snprintf(command->variables[count], VARIABLE_BYTES, "%s=%u", numbers[count].name,
                 numbers[count].value);
    set_text(command, count++, "MASTER_ADDR", order->address);
    set_text(command, count++, "ROLE_NAME", "default");
    set_text(command, count++, "TORCHELASTIC_RUN_ID", command->task);
    set_text(command, count++, "TORCHELASTIC_USE_AGENT_STORE", "False");
    snprintf(command->variables[count], VARIABLE_BYTES, "ONWARD_RESTART_DIR=%s/restart",
             command->run);
}

/* The user's OMP_NUM_THREADS and NCCL settings win over the defaults, as under torchrun. */
struct gang_command *gang_command_create(const struct gang_settings *settings, const char *task)
{
    const struct gang_order nobody = {.port = 0};
    char *own[VARIABLES + 2];
    size_t count = 0;
    struct gang_command *command = calloc(1, sizeof *command);
    if (!command)
        return NULL;
    command->arguments = settings->command;
    command->task = task;
    set_variables(command, &nobody); /* the names are needed to filter out inherited variables */
    for (; count < VARIABLES; count++)
        own[count] = command->variables[count];
    if (!getenv("TORCH_NCCL_ASYNC_ERROR_HANDLING"))
        own[count++] = handles_errors;
    bool has_threads = getenv("OMP_NUM_THREADS") != NULL;
    if (!has_threads)
        own[count++] = one_thread;
    command->environment = runner_environment(own, count);
    if (!command->environment) {
        free(command);
        return NULL;
    }
    for (char **each = command->environment; !has_threads && *each; each++)
        command->threads = each;
    return command;
}

int gang_command_prepare(void *context, const void *bytes, struct runner_launch *launch,
                         struct error *error)
{
    struct gang_command *command = context;
    const struct gang_order *order = bytes;
    (void)error;
    set_variables(command, order);
    if (command->threads) /* several processes on a host share its cores */
        *command->threads = order->local_world_size > 1 ? one_thread : NULL;
    gang_log_path(command->run, order->name.id, "out", command->output, sizeof command->output);
    gang_log_path(command->run, order->name.id, "err", command->error_output,
                  sizeof command->error_output);
    launch->arguments = command->arguments;
    launch->environment = command->environment;
    launch->output = command->output;
    launch->error_output = command->error_output;
    launch->appends = true;
    return ONWARD_OK;
}
