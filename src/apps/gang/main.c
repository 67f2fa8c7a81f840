/* main.c - onward-gang: runs a command once a rank, as one member of a task. Started by onward
 * gang. */
#include "apps/gang/gang.h"
#include "apps/gang/gang_kind.h"
#include "base/say.h"
#include "fixed_ranks/command/rank_command.h"
#include "fixed_ranks/command/rank_options.h"
#include "store/rundir/rundir.h"

enum { SUBTASKS = RANK_MAX_MEMBERS };

static void gang_changed(void *context)
{
    (void)context; /* messages are repeated, so a change needs no action */
}

static int start(const struct rank_settings *settings, const struct onward_options *defaults,
                 struct runner **runners)
{
    struct onward_options options = *defaults;
    struct member member = {.control = gang_control_create(settings),
                            .worker = gang_worker_create(settings, runners)};
    const struct onward_service service = {&member,    gang_lead,        gang_members, gang_request,
                                           gang_serve, gang_take_answer, gang_changed, gang_idle};
    options.service = &service;
    options.subtask_count = SUBTASKS; /* enough for any number of workers */
    options.step_count = RUNDIR_ENDLESS_STEPS;
    task_kind_add(&gang_kind);
    options.program = gang_kind.name;
    int code = member_take_part(&member, &options, gang_work);
    gang_control_destroy(member.control);
    gang_worker_destroy(member.worker);
    return code;
}

static int start_runners(const struct rank_settings *settings, struct runner **runners,
                         struct error *error)
{
    struct rank_command command = {.settings = settings};
    const struct runner_settings runner = {.order_bytes = sizeof(struct rank_order),
                                           .grace_s = settings->grace_s,
                                           .background_s =
                                               settings->by_node ? RANK_BACKGROUND_S : 0,
                                           .context = &command,
                                           .prepare = rank_command_prepare};
    int code = ONWARD_OK;
    for (uint32_t i = 0; i < settings->per_worker && code == ONWARD_OK; i++)
        code = runner_start(&runner, &runners[i], error);
    return code;
}

/* A runner ends by itself if this process does. */
int main(int argc, char **argv)
{
    static struct runner *runners[RANK_MAX_PER_WORKER];
    struct rank_settings settings;
    struct onward_options options;
    struct error error;
    onward_options_init(&options);
    if (rank_options_read(argc, argv, &options, &settings, &error) != ONWARD_OK ||
        start_runners(&settings, runners, &error) != ONWARD_OK)
        return say_error(&error);
    int code = start(&settings, &options, runners);
    for (uint32_t i = 0; i < settings.per_worker; i++)
        runner_stop(runners[i], true);
    return onward_exit_code(code);
}
