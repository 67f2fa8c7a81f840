/* rank_command.c - turns a rank_order into a command with torchrun's environment variables. This
 * code runs in the runner. */
#include "fixed_ranks/command/rank_command.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/slurm_step.h"
#include "host/setup/stored_input.h"

/* Leaves a rank only its own GPU of those that are visible. */
static void set_device(struct texts *environment, uint32_t local_rank)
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
    texts_set(environment, "CUDA_VISIBLE_DEVICES", "%s", device);
    if (is_hip)
        texts_set(environment, "HIP_VISIBLE_DEVICES", "%s", device);
}

/* A rank would inherit the numbers of onward's own job step. It gets those of `srun torchrun', or
 * of `srun python' if the job has a task for each rank. */
static void set_slurm(struct texts *environment, const struct rank_order *order)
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
    for (size_t i = 0; !stays && i < sizeof numbers / sizeof *numbers; i++)
        if (getenv(numbers[i].name))
            texts_set(environment, numbers[i].name, "%u", numbers[i].value);
}

/* Sets torchrun's variables, with one role for all ranks, and then onward's own. The user's
 * OMP_NUM_THREADS and NCCL settings win over the defaults, as under torchrun. */
static void set_variables(struct rank_command *command, const struct rank_order *order)
{
    struct texts *environment = &command->environment;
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
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        texts_set(environment, numbers[i].name, "%u", numbers[i].value);
    texts_set(environment, "MASTER_ADDR", "%s", order->address);
    texts_set(environment, "ROLE_NAME", "%s", settings->role);
    texts_set(environment, "TORCHELASTIC_RUN_ID", "%s",
              settings->run_id ? settings->run_id : settings->task);
    texts_set(environment, "TORCHELASTIC_ERROR_FILE", "%s", command->logs[RANK_LOG_ERROR_FILE]);
    texts_set(environment, "TORCHELASTIC_USE_AGENT_STORE", "False");
    texts_set(environment, "ONWARD_RESTART_DIR", "%s/restart", settings->run);
    if (!getenv("TORCH_NCCL_ASYNC_ERROR_HANDLING"))
        texts_set(environment, "TORCH_NCCL_ASYNC_ERROR_HANDLING", "1");
    if (!getenv("OMP_NUM_THREADS") && order->local_world_size > 1) /* They share the cores. */
        texts_set(environment, "OMP_NUM_THREADS", "1");
    set_slurm(environment, order);
    if (settings->has_virtual_ranks)
        set_device(environment, order->local_rank);
}

static void put_given_variables(struct rank_command *command, const struct rank_order *order)
{
    static const char option[] = "--env=";
    const struct rank_settings *settings = command->settings;
    char text[RUNNER_PATH_BYTES];
    for (char *const *word = settings->options; word < settings->command; word++) {
        if (!begins_with(*word, option))
            continue;
        rank_fill_names(settings, order, *word + strlen(option), true, text, sizeof text);
        runner_put_variable(&command->environment, text);
    }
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
        rank_log_path(command->settings, order, log, command->logs[log], RUNNER_PATH_BYTES);
    unlink(command->logs[RANK_LOG_ERROR_FILE]); /* it would tell of an earlier generation */
    texts_clear(&command->environment);
    command->environment = runner_environment();
    set_variables(command, order);
    put_given_variables(command, order);
    launch->environment = command->environment.at;
    launch->input = getenv(INPUT_VARIABLE);
    launch->output = command->logs[RANK_LOG_OUT];
    launch->error_output = command->logs[RANK_LOG_ERR];
    launch->appends = true;
    if (!fill_arguments(command, order) || command->environment.lacks_memory)
        return error_set(error, ONWARD_ERR_MEMORY, "the command: out of memory");
    launch->arguments = command->arguments.at;
    return ONWARD_OK;
}
