/* main.c - onward-gang: runs a command once a rank, as one member of a task. Started by onward
 * gang. */
#include <stdio.h>

#include "apps/frame/member.h"
#include "apps/gang/gang.h"
#include "apps/gang/gang_kind.h"
#include "fixed_ranks/command/rank_command.h"
#include "fixed_ranks/command/rank_options.h"
#include "store/rundir/rundir.h"

enum { SUBTASKS = RANK_MAX_MEMBERS };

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

static int start(const struct rank_settings *settings, const struct onward_options *defaults,
                 struct runner **runners)
{
    static const struct member_program program = {"onward-gang", &service, open_parts, work};
    struct onward_options options = *defaults;
    struct member member = {gang_control_create(settings), gang_worker_create(settings, runners),
                            settings};
    options.subtask_count = SUBTASKS; /* enough for any number of workers */
    options.step_count = RUNDIR_ENDLESS_STEPS;
    task_kind_add(&gang_kind);
    options.program = gang_kind.name;
    int code = member_take_part(&program, &member, &options);
    gang_control_destroy(member.control);
    gang_worker_destroy(member.worker);
    return code;
}

static int start_runners(const struct rank_settings *settings, struct runner **runners,
                         struct error *error)
{
    for (uint32_t i = 0; i < settings->per_worker; i++) {
        struct runner_settings runner = {.order_bytes = sizeof(struct rank_order),
                                         .grace_s = settings->grace_s,
                                         .background_s = settings->by_node ? RANK_BACKGROUND_S : 0,
                                         .context = rank_command_create(settings),
                                         .setup = rank_command_setup,
                                         .prepare = rank_command_prepare};
        if (!runner.context)
            return error_set(error, ONWARD_ERR_MEMORY, "no memory to start");
        int code = runner_start(&runner, &runners[i], error);
        rank_command_destroy(runner.context);
        if (code != ONWARD_OK)
            return code;
    }
    return ONWARD_OK;
}

int main(int argc, char **argv)
{
    static struct runner *runners[RANK_MAX_PER_WORKER];
    struct rank_settings settings = rank_options_parse(argc, argv);
    struct onward_options options;
    struct error error = {0};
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
