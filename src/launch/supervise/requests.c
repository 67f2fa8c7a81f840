/* requests.c - see requests.h. */
#include "launch/supervise/requests.h"

#include <stdio.h>
#include <string.h>

#include "base/message.h"
#include "base/say.h"
#include "launch/batch/batch.h"
#include "launch/follow/event.h"
#include "launch/pool/host_changes.h"
#include "store/rundir/rundir_request.h"

/* A program that is just opening its task takes a request to stop itself. */
static const double opening_s = 1, look_every_s = 0.2;
/* A replacement mostly joins sooner, and then no checkpoint needs to hold up the steps. */
static const double lone_worker_s = 10;

/* reason explains a refusal, and is NULL otherwise. */
static void answer(struct requests *requests, const struct run_request *request, const char *reason)
{
    const struct run_status *status = &requests->task->watch.status;
    json_t *event =
        json_pack("{s:s, s:s, s:s, s:s, s:I, s:b, s:s*}", "request", request->request, "name",
                  request->name, "by", request->by, "hosts", request->hosts, "count",
                  (json_int_t)request->count, "accepted", reason == NULL, "reason", reason);
    rundir_event(requests->task->settings->rundir, "request", status->epoch, status->step, event,
                 NULL);
    json_object_set_new(event, "event", json_string("request"));
    requests_event(requests, event);
    json_decref(event);
}

void requests_begin(struct requests *requests)
{
    requests->yield = (struct yield){.is_told = false};
    if (requests->owes_checkpoint && !requests->task->supervisor.stop.is_asked)
        task_put_host_request(requests->task, "checkpoint", "",
                              "onward, since a restart cut the last one short");
}

void requests_ask_stop(struct task *task)
{
    struct run_request request = {.request = "stop"};
    struct error error;
    snprintf(request.by, sizeof request.by, "onward, after %s",
             task->result->signal ? "a signal" : "an earlier request");
    if (request_queue_put(&task->requests, &request, &error) == ONWARD_OK)
        return;
    task_say(task, "onward: the task cannot be asked to stop: %s", error.text);
    task_tell_type(task, SUPERVISOR_STOP_FAILED);
}

static void add_names(const struct task *task, struct words *words, enum host_standing standing,
                      enum host_state state, const char *verb)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < task->places->count; i++) {
        const struct supervised_host *host = &task->supervisor.hosts[i];
        bool is_idle =
            task->supervisor.policy.is_resident && state == HOST_IDLE && !host->next_share;
        if (host->standing != standing || host->state != state || is_idle)
            continue;
        const char *separator = count++ ? ", " : words->used ? "; " : "";
        words_add(words, "%s%s", separator, task->places->list[i].host.name);
    }
    if (count)
        words_add(words, " %s%s", verb, count == 1 ? "s" : "");
}

static void describe_change(const struct task *task, char *text, size_t text_bytes)
{
    const struct supervisor *supervisor = &task->supervisor;
    struct words words = words_start(text, text_bytes);
    add_names(task, &words, STANDING_LEAVING, HOST_WORKING, "leave");
    if (supervisor->changeover.change != CHANGE_REFILL)
        add_names(task, &words, STANDING_LISTED, HOST_IDLE,
                  supervisor->refill.is_asked ? "come" : "return");
    if (words.used == 0)
        words_add(&words, "%s",
                  MESSAGE(MEMBERS_MISSING, "%u %u", supervisor_missing_members(supervisor),
                          supervisor_fitting_members(supervisor))
                      ->text);
}

/* Only workers hold the state. Without one on a host of the next mpirun, the state would be lost.
 */
static bool has_staying_worker(const struct task *task)
{
    struct run_members members;
    bool found = false;
    if (rundir_read_members(task->settings->rundir, &members, NULL) == ONWARD_OK)
        for (uint32_t i = 0; i < members.count && !found; i++) {
            const struct place *place = task->places->is_alone
                                            ? task->places->list
                                            : places_find(task->places, members.list[i].host);
            found = members.list[i].rank >= 0 && place && task_host(task, place)->next_share > 0;
        }
    run_members_clear(&members);
    return found;
}

void requests_ask_yield(struct requests *requests, bool keeps_copies)
{
    struct task *task = requests->task;
    struct yield *yield = &requests->yield;
    struct run_request request = {.count = 0};
    struct error error;
    snprintf(request.request, sizeof request.request, "%s",
             keeps_copies && has_staying_worker(task) ? "handover" : "restart");
    describe_change(task, yield->cause, sizeof yield->cause);
    snprintf(request.by, sizeof request.by, "onward, because %.255s", yield->cause);
    if (request_queue_put(&task->requests, &request, &error) == ONWARD_OK) {
        snprintf(yield->request, sizeof yield->request, "%s", request.name);
        return;
    }
    task_warn(task, error.text);
    task_tell_type(task, SUPERVISOR_YIELD_DROPPED);
}

bool requests_withdraw_yield(struct requests *requests)
{
    const char *name = requests->yield.request;
    return *name && request_queue_withdraw(&requests->task->requests, name);
}

void requests_tell_yielded(struct requests *requests)
{
    struct yield *yield = &requests->yield;
    struct run_status status = yield->status = requests->task->watch.status;
    yield->is_told = true;
    snprintf(status.state, sizeof status.state, "restarting");
    snprintf(status.text, sizeof status.text, "%s", yield->cause);
    status.exit_code = -1;
    rundir_write_status(requests->task->settings->rundir, &status,
                        NULL); /* A full disk keeps the old status. */
}

void requests_look_for_early_stop(struct requests *requests)
{
    struct run_request request;
    double now_s = clock_now_s();
    bool found = false;
    if (requests->task->supervisor.stop.is_asked || now_s < requests->stop_look_s ||
        now_s - requests->task->supervisor.run.begun_s < opening_s ||
        !supervisor_has_nothing_to_save(&requests->task->supervisor))
        return;
    requests->stop_look_s = now_s + look_every_s;
    if (rundir_take_request_of(requests->task->settings->rundir, "stop", &request, &found, NULL) ==
            ONWARD_OK &&
        found)
        answer(requests, &request, NULL);
}

void requests_look_for_lone_worker(struct requests *requests)
{
    struct task *task = requests->task;
    const struct run_status *status = &task->watch.status;
    if (status->workers > 1 && !task->settings->has_fixed_ranks) {
        requests->had_peers = true;
        requests->peers_seen_s = clock_now_s();
    }
    if (!requests->had_peers || clock_now_s() - requests->peers_seen_s < lone_worker_s ||
        status->workers != 1 || task->supervisor.stop.is_asked)
        return;
    if (status->at_risk.is_known || !(status->interval.seconds > 0))
        return; /* The task makes copies in memory, or the user wants no checkpoints by time. */
    requests->had_peers = false;
    task_put_host_request(task, "checkpoint", "", "onward, since only one worker is left");
}

/* Returns the reason to refuse the request, or NULL to accept it. */
static const char *refuse_while_waiting(const struct task *task, const struct run_request *request)
{
    struct hosts hosts = {.list = NULL};
    bool has_hosts = !strcmp(request->request, "hosts");
    if (!strcmp(request->request, "stop"))
        return NULL;
    if (!has_hosts && strcmp(request->request, "scale") != 0)
        return task->supervisor.state == TASK_PAUSING ? "the task waits for the end of an outage"
                                                      : "the task waits for hosts";
    if (request->count < task->settings->allotment->min_workers)
        return "expected at least as many workers as --min, and as the program needs";
    bool is_valid = !has_hosts || host_changes_parse(request->hosts, &hosts);
    hosts_clear(&hosts);
    return is_valid ? NULL : "expected NAME:SLOTS,...";
}

void requests_answer_while_waiting(struct requests *requests)
{
    struct run_request request;
    if (task_take_request(requests->task, &request))
        answer(requests, &request, refuse_while_waiting(requests->task, &request));
}

/* Remembers an accepted checkpoint request, so that it is repeated after a restart if no commit
 * has met it. A task whose steps count seconds is exempt. */
static void note_checkpoint(struct requests *requests, const json_t *event)
{
    bool is_endless = requests->task->watch.status.step_count >= RUNDIR_ENDLESS_STEPS;
    requests->owes_checkpoint = !is_endless;
    requests->owed_step = json_integer_value(json_object_get(event, "step"));
}

/* A stop request that follows a signal comes from the launcher, and must not count as an
 * operator's. */
static void note_stop(struct task *task, const char *by)
{
    task->result->was_asked_to_stop |= !task->result->signal && !task->supervisor.stop.only_saves &&
                                       strcmp(by, RUNDIR_BY_FORMER_LAUNCHER) != 0;
    task_tell_type(task, SUPERVISOR_STOP);
    task_tell_type(task, SUPERVISOR_STOP_TAKEN);
}

static void note_accepted(struct requests *requests, const char *verb, const json_t *event)
{
    if (!strcmp(verb, "restart") || !strcmp(verb, "handover"))
        task_tell_type(requests->task, SUPERVISOR_YIELD_TAKEN);
    else if (!strcmp(verb, "stop"))
        note_stop(requests->task, event_text(event, "by"));
    else if (!strcmp(verb, "checkpoint"))
        note_checkpoint(requests, event);
    host_changes_accepted(requests->task, verb, event);
}

void requests_event(struct requests *requests, const json_t *event)
{
    const char *what = json_string_value(json_object_get(event, "event"));
    const char *verb = json_string_value(json_object_get(event, "request"));
    int64_t written = json_integer_value(json_object_get(event, "checkpoint_step"));
    bool is_accepted = json_is_true(json_object_get(event, "accepted"));
    if (!what)
        return;
    if (!strcmp(what, "checkpoint") && written >= requests->owed_step)
        requests->owes_checkpoint = false;
    else if (!strcmp(what, "epoch"))
        host_changes_epoch(requests->task);
    else if (!strcmp(what, "request") && verb && is_accepted)
        note_accepted(requests, verb, event);
}
