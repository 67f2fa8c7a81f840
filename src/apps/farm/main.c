/* main.c - onward-farm: runs the commands of a task, as one member of it. Started by onward farm,
 * which puts the commands into the run directory. */
#include <stdlib.h>
#include <string.h>

#include "apps/farm/commands/commands.h"
#include "apps/farm/farm.h"
#include "apps/farm/farm_appends.h"
#include "apps/farm/farm_command.h"
#include "apps/farm/farm_kind.h"
#include "apps/farm/farm_worker.h"
#include "base/say.h"
#include "store/io/file.h"
#include "store/rundir/rundir.h"

/* The command line has the arguments of the task's record, which the launcher has checked
 * (verbs/farm_options.c). */
static int read_settings(const struct task_record *given, const struct onward_options *options,
                         struct farm_settings *settings, struct error *error)
{
    const char *halt = task_record_option(given, "--halt");
    const char *free_bytes = task_record_option(given, "--memfree");
    const char *load = task_record_option(given, "--load");
    bool is_share = load && strchr(load, '%');
    *settings = (struct farm_settings){
        .timeout_s = task_record_number(given, "--timeout", 0),
        .grace_s = task_record_number(given, "--grace", farm_kind.grace_s),
        .retries = (uint32_t)task_record_number(given, "--retries", 0),
        .max_fails = (uint32_t)task_record_number(given, "--max-fails", 0),
        .delay_s = task_record_number(given, "--delay", 0),
        .limits = {.free_bytes = free_bytes ? strtoull(free_bytes, NULL, 10) : 0,
                   .load = task_record_number(given, "--load", 0) / (is_share ? 100 : 1),
                   .load_is_share = is_share},
        .max_losses = (uint32_t)task_record_number(given, "--max-losses", 3),
        .keep_order = task_record_option(given, "--keep-order") != NULL,
        .shell = task_record_option(given, "--shell")};
    if (!options->task || !options->directory || (halt && !halt_read(halt, &settings->halt)))
        return error_set(error, ONWARD_ERR_INPUT,
                         "onward-farm: expected to be started by `onward farm'");
    return file_join(settings->run, sizeof settings->run, options->directory, options->task, error);
}

/* Every member has to know the number of commands before it opens the task. */
static int count_commands(const char *run, uint32_t *count, struct error *error)
{
    struct commands *commands = NULL;
    int code = commands_open(run, "commands", false, &commands, error);
    if (code == ONWARD_OK)
        *count = commands_count(commands);
    commands_close(commands);
    return code;
}

static int start_runner(struct farm_settings *settings, struct runner **runner, struct error *error)
{
    const struct runner_settings runner_settings = {.limits = settings->limits,
                                                    .order_bytes = sizeof(struct farm_item),
                                                    .timeout_s = settings->timeout_s,
                                                    .grace_s = settings->grace_s,
                                                    .context = settings,
                                                    .prepare = farm_commands_prepare,
                                                    .interrupt = farm_appends_interrupt,
                                                    .end = farm_appends_end};
    return runner_start(&runner_settings, runner, error);
}

int main(int argc, char **argv)
{
    const struct task_record given = {.arguments = argv, .argument_count = (uint32_t)argc};
    struct farm_settings settings;
    struct onward_options options;
    struct runner *runner;
    struct error error;
    uint32_t count = 0;
    onward_options_init(&options);
    if (read_settings(&given, &options, &settings, &error) != ONWARD_OK ||
        count_commands(settings.run, &count, &error) != ONWARD_OK ||
        start_runner(&settings, &runner, &error) != ONWARD_OK)
        return say_error(&error);
    struct member member = {.control = farm_control_create(&settings, count),
                            .worker = farm_worker_create(runner),
                            .settings = &settings};
    const struct onward_service service = {&member,    farm_lead,        farm_members, farm_request,
                                           farm_serve, farm_take_answer, farm_changed, farm_idle};
    options.service = &service;
    options.subtask_count = count;
    options.step_count = count;
    options.wants_finish = true;
    task_kind_add(&farm_kind);
    options.program = farm_kind.name;
    int code = member_take_part(&member, &options, farm_work);
    farm_control_destroy(member.control);
    free(member.worker);
    runner_stop(runner, true);
    return onward_exit_code(code);
}
