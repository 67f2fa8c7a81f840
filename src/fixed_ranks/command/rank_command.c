/* rank_command.c - turns a rank_order into a command with torchrun's environment variables. This
 * code runs in the runner. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/slurm_step.h"
#include "base/texts.h"
#include "fixed_ranks/command/rank_command.h"
#include "fixed_ranks/command/rank_logs.h"
#include "fixed_ranks/command/rank_settings.h"
#include "host/setup/stored_input.h"

enum { VARIABLES = 26, RUN_BYTES = 4000, VARIABLE_BYTES = RUNNER_PATH_BYTES + 64 };

static char one_thread[] = "OMP_NUM_THREADS=1";
static char handles_errors[] = "TORCH_NCCL_ASYNC_ERROR_HANDLING=1";

struct rank_command {
    const struct rank_settings *settings;
    struct texts arguments; /* the command, with ${local_rank} filled in */
    char **environment;
    /* The environment's last entry, for OMP_NUM_THREADS; NULL if the user has set that variable. */
    char **threads;
    char run[RUN_BYTES];
    char variables[VARIABLES][VARIABLE_BYTES];
    char logs[RANK_LOG_ERROR_FILE + 1][RUNNER_PATH_BYTES];
};

void rank_command_destroy(struct rank_command *command)
{
    if (!command)
        return;
    texts_clear(&command->arguments);
    free(command->environment);
    free(command);
}

void rank_command_setup(void *context, const void *run, size_t size)
{
    struct rank_command *command = context;
    snprintf(command->run, sizeof command->run, "%.*s", (int)size, (const char *)run);
}

static void set_text(struct rank_command *command, int place, const char *name, const char *value)
{
    snprintf(command->variables[place], VARIABLE_BYTES, "%s=%s", name, value);
}

/* Leaves a rank only its own GPU of those that are visible. Returns the next free place. */
static int set_device(struct rank_command *command, int place, uint32_t local_rank)
{
    const char *hip = getenv("HIP_VISIBLE_DEVICES");
    bool is_hip = hip && *hip;
    const char *list = is_hip ? hip : getenv("CUDA_VISIBLE_DEVICES");
    enum { DEVICE_BYTES = 256 };
    char device[DEVICE_BYTES];
    snprintf(device, sizeof device, "%u", local_rank);
    for (uint32_t i = 0; list && i <= local_rank; i++) {
        size_t length = strcspn(list, ",");
        snprintf(device, sizeof device, "%.*s", (int)length, list);
        list += length + (list[length] == ',');
    }
    set_text(command, place++, "CUDA_VISIBLE_DEVICES", device);
    if (is_hip)
        set_text(command, place++, "HIP_VISIBLE_DEVICES", device);
    return place;
}

/* A rank would inherit the numbers of onward's own job step. It gets those of `srun torchrun', or
 * of `srun python' if the job has a task for each rank. Returns the next free place. */
static int set_slurm(struct rank_command *command, int place, const struct rank_order *order)
{
    const char *tasks = getenv("SLURM_NTASKS"), *per_node = getenv("SLURM_NTASKS_PER_NODE");
    bool is_task = per_node ? strtoul(per_node, NULL, 10) == order->local_world_size
                            : tasks && strtoul(tasks, NULL, 10) == order->world_size;
    bool stays = order->group_world_size == 1 && (!is_task || slurm_is_in_step());
    uint32_t count = is_task ? order->world_size : order->group_world_size;
    const struct {
        const char *name;
        uint32_t value;
    } numbers[] = {{"SLURM_PROCID", is_task ? order->name.id : order->group_rank},
                   {"SLURM_LOCALID", is_task ? order->local_rank : 0},
                   {"SLURM_NODEID", order->group_rank},
                   {"SLURM_NTASKS", count},
                   {"SLURM_NPROCS", count}};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        const char *name = numbers[i].name, *inherited = getenv(name);
        if (inherited && stays)
            set_text(command, place++, name, inherited);
        else if (inherited)
            snprintf(command->variables[place++], VARIABLE_BYTES, "%s=%u", name, numbers[i].value);
    }
    return place;
}

/* Sets torchrun's variables, with one role for all ranks, and then onward's own. Returns their
 * number, which is the same for each order. */
static int set_variables(struct rank_command *command, const struct rank_order *order)
{
    const struct rank_settings *settings = command->settings;
    const struct {
        const char *name;
        uint32_t value;
    } numbers[] = {{"RANK", order->name.id},
                   {"WORLD_SIZE", order->world_size},
                   {"LOCAL_RANK", settings->has_virtual_ranks ? 0 : order->local_rank},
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
    set_text(command, count++, "ROLE_NAME", settings->role);
    set_text(command, count++, "TORCHELASTIC_RUN_ID",
             settings->run_id ? settings->run_id : settings->task);
    set_text(command, count++, "TORCHELASTIC_ERROR_FILE", command->logs[RANK_LOG_ERROR_FILE]);
    set_text(command, count++, "TORCHELASTIC_USE_AGENT_STORE", "False");
    snprintf(command->variables[count++], VARIABLE_BYTES, "ONWARD_RESTART_DIR=%s/restart",
             command->run);
    count = set_slurm(command, count, order);
    return settings->has_virtual_ranks ? set_device(command, count, order->local_rank) : count;
}

/* The user's OMP_NUM_THREADS and NCCL settings win over the defaults, as under torchrun. */
struct rank_command *rank_command_create(const struct rank_settings *settings)
{
    const struct rank_order nobody = {.port = 0};
    char *own[VARIABLES + 2];
    size_t count = 0;
    struct rank_command *command = calloc(1, sizeof *command);
    if (!command)
        return NULL;
    command->settings = settings;
    /* The names are needed to filter out inherited variables. */
    for (size_t named = (size_t)set_variables(command, &nobody); count < named; count++)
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

/* A number is shorter than ${local_rank}, so no word grows. */
static bool fill_arguments(struct rank_command *command, const struct rank_order *order)
{
    char *const *words = command->settings->command;
    struct texts *filled = &command->arguments;
    texts_clear(filled);
    texts_add_all(filled, words);
    for (uint32_t i = 0; command->settings->by_node && !filled->lacks_memory && words[i]; i++)
        rank_fill_names(command->settings, order, words[i], false, filled->at[i],
                        strlen(words[i]) + 1);
    return !filled->lacks_memory;
}

int rank_command_prepare(void *context, const void *bytes, struct runner_launch *launch,
                         struct error *error)
{
    struct rank_command *command = context;
    const struct rank_order *order = bytes;
    for (enum rank_log log = RANK_LOG_OUT; log <= RANK_LOG_ERROR_FILE; log++)
        rank_log_path(command->settings, command->run, order, log, command->logs[log],
                      RUNNER_PATH_BYTES);
    unlink(command->logs[RANK_LOG_ERROR_FILE]); /* it would tell of an earlier generation */
    set_variables(command, order);
    if (command->threads) /* several processes on a host share its cores */
        *command->threads = order->local_world_size > 1 ? one_thread : NULL;
    launch->environment = command->environment;
    launch->input = getenv(INPUT_VARIABLE);
    launch->output = command->logs[RANK_LOG_OUT];
    launch->error_output = command->logs[RANK_LOG_ERR];
    launch->appends = true;
    if (!fill_arguments(command, order))
        return error_set(error, ONWARD_ERR_MEMORY, "the command: out of memory");
    launch->arguments = command->arguments.at;
    return ONWARD_OK;
}
