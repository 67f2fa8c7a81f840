/* lost_hosts.c - see lost_hosts.h. */
#include "launch/supervise/lost_hosts.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/keeper_call.h"
#include "launch/follow/event.h"
#include "store/io/file.h"

/* The daemons and mpirun get so long to pass on the last output of the ranks. */
static const double last_output_s = 1;

/* Creates the entry if need be. */
static json_t *members_of(struct lost_hosts *lost, long long incarnation)
{
    char key[24];
    snprintf(key, sizeof key, "%lld", incarnation);
    if (!lost->members)
        lost->members = json_object();
    if (!json_object_get(lost->members, key))
        json_object_set_new(lost->members, key, json_object());
    return json_object_get(lost->members, key);
}

static void forget_spawn(struct lost_hosts *lost)
{
    if (*lost->environment_key)
        board_set(&lost->task->board, lost->environment_key, NULL);
}

/* The members of a standby mpirun tell their names before their incarnation begins. */
void lost_hosts_begin(struct lost_hosts *lost)
{
    json_object_clear(members_of(lost, lost->task->incarnation - 1));
    json_decref(lost->fenced);
    forget_spawn(lost);
    *lost = (struct lost_hosts){.task = lost->task,
                                .monitor = lost->monitor,
                                .members = lost->members,
                                .fenced = json_object()};
}

void lost_hosts_close(struct lost_hosts *lost)
{
    json_decref(lost->members);
    json_decref(lost->fenced);
}

void lost_hosts_take_member(struct lost_hosts *lost, uint32_t host, const json_t *call)
{
    json_t *members = members_of(lost, event_number(call, "incarnation"));
    const char *name = lost->task->places->list[host].host.name;
    json_object_set_new(
        members, name, json_sprintf("%s\n%s", event_text(members, name), event_text(call, "name")));
}

json_t *lost_hosts_take_spawn(struct lost_hosts *lost, const json_t *call)
{
    char path[PATH_MAX];
    struct error error;
    const char *hosts = event_text(call, "hosts");
    forget_spawn(lost);
    snprintf(lost->environment_key, sizeof lost->environment_key, "%s", event_text(call, "key"));
    board_set(&lost->task->board, lost->environment_key,
              json_string(event_text(call, "environment")));
    if (file_join(path, sizeof path, lost->monitor->mpirun->session.path, "spawned.hosts",
                  &error) == ONWARD_OK &&
        (!*hosts || file_replace(path, hosts, strlen(hosts), &error) == ONWARD_OK))
        return json_string(path);
    task_warn(lost->task, error.text);
    return NULL;
}

/* A host that is only cut off may still reach the run directory. The members hear first, because
 * that write may have to wait for the lost host's locks. */
void lost_hosts_declare(struct lost_hosts *lost, const struct place *place)
{
    char key[64];
    struct error error;
    struct task *task = lost->task;
    const char *name = place->host.name, *own_name = *place->own_name ? place->own_name : name;
    snprintf(key, sizeof key, LOST_HOST_KEY, (long long)task->incarnation, ++lost->count);
    board_set(&task->board, key,
              json_sprintf("%s%s", name, event_text(members_of(lost, task->incarnation), name)));
    exits_lose_host(&lost->monitor->detector.exits, own_name);
    json_object_set_new(lost->fenced, own_name, json_true());
    if (rundir_fence_hosts(task->settings->rundir, lost->fenced, &error) != ONWARD_OK)
        task_warn(task, error.text);
}

static json_t *list_slot_limits(const struct task *task)
{
    json_t *limits = json_object();
    for (uint32_t i = 0; i < task->places->count; i++) {
        const struct place *place = &task->places->list[i];
        const struct supervised_host *host = task_host(task, place);
        bool may_spawn =
            host->standing == STANDING_LISTED && supervisor_hears(&task->supervisor, host);
        if (!may_spawn || place->is_unhealthy)
            json_object_set_new(limits, place->host.name,
                                json_integer(may_spawn ? place->host.slots : 0));
    }
    return limits;
}

/* mpirun cannot end before this, because the ranks that have ended keep their output open. Its end
 * would kill the spawned processes. The status may show a completion a turn before its record. */
static void end_spawns(struct lost_hosts *lost, bool spawned_runs)
{
    char key[48];
    struct task *task = lost->task;
    const char *state = task->watch.seen ? task->watch.status.state : "running";
    bool has_ended = task->watch.complete
                         ? !spawned_runs
                         : strcmp(state, "running") != 0 && strcmp(state, "complete") != 0;
    if (lost->are_spawns_over || !(has_ended || monitor_have_all_left(lost->monitor)))
        return;
    lost->are_spawns_over = true;
    snprintf(key, sizeof key, SPAWNS_OVER_KEY, (long long)task->incarnation);
    board_set(&task->board, key, json_string("over"));
}

/* Until the first lineup, the end of an agent shows that its daemon could not start. */
void lost_hosts_look(struct lost_hosts *lost, bool spawned_runs)
{
    struct task *task = lost->task;
    if (!lost->has_detached_agents && task->supervisor.policy.outlives_hosts &&
        task->supervisor.run.progress.has_lineup) {
        lost->has_detached_agents = true;
        keepers_detach_agents(&task->keepers);
    }
    if (lost->slots_call.number != 0)
        keepers_reply(&task->keepers, lost->slots_call, list_slot_limits(task));
    lost->slots_call.number = 0;
    end_spawns(lost, spawned_runs);
}

bool lost_hosts_hold_mpirun(struct lost_hosts *lost)
{
    bool have_all_left = lost->count > 0 && monitor_have_all_left(lost->monitor);
    double now_s = clock_now_s();
    lost->empty_s = !have_all_left ? 0 : lost->empty_s > 0 ? lost->empty_s : now_s;
    return have_all_left && now_s > lost->empty_s + last_output_s &&
           now_s > lost->monitor->timing.leaves_until_s;
}
