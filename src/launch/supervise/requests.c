/* requests.c - see requests.h. */
#include "launch/supervise/requests.h"

#include <stdio.h>
#include <string.h>

#include "base/say.h"
#include "launch/batch/batch.h"
#include "launch/follow/event.h"
#include "launch/supervise/host_changes.h"
#include "launch/supervise/supervision.h"
#include "store/rundir/rundir_request.h"

/* A program that is just opening its task takes a request to stop itself. */
static const double opening_s = 1, look_every_s = 0.2;

/* A request that cannot be read or moved away fails on every call, so its error is reported only
 * once. */
bool requests_take(struct supervision *s, struct run_request *request)
{
    struct error error = {.text = ""};
    bool found = false;
    int code = rundir_take_request(s->settings->rundir, request, &found, &error);
    bool is_new = code == ONWARD_ERR_INPUT || code != s->requests.code;
    s->requests.code = code;
    if (is_new && code != ONWARD_OK && code != ONWARD_ERR_FENCED)
        supervise_warn(s, error.text);
    return code == ONWARD_OK && found;
}

/* reason explains a refusal, and is NULL otherwise. */
static void answer(struct supervision *s, const struct run_request *request, const char *reason)
{
    const struct run_status *status = &s->watch.status;
    json_t *event =
        json_pack("{s:s, s:s, s:s, s:s, s:I, s:b, s:s*}", "request", request->request, "name",
                  request->name, "by", request->by, "hosts", request->hosts, "count",
                  (json_int_t)request->count, "accepted", reason == NULL, "reason", reason);
    rundir_event(s->settings->rundir, "request", status->epoch, status->step, event, NULL);
    json_object_set_new(event, "event", json_string("request"));
    requests_event(s, event);
    json_decref(event);
}

void requests_put(struct supervision *s, struct run_request *request)
{
    struct error error;
    if (s->supervisor.state ==
        TASK_WAITING_FOR_HOSTS) /* The next start uses the hosts as they are by then. */
        return;
    if (rundir_put_request(s->settings->rundir, request, &error) != ONWARD_OK)
        supervise_warn(s, error.text);
}

void requests_put_host(struct supervision *s, const char *verb, const char *host, const char *by)
{
    struct run_request request = {.count = 0};
    snprintf(request.by, sizeof request.by, "%s", by);
    snprintf(request.request, sizeof request.request, "%s", verb);
    snprintf(request.host, sizeof request.host, "%s", host);
    requests_put(s, &request);
}

void requests_begin(struct supervision *s)
{
    s->requests.yield = (struct yield){.is_told = false};
    if (s->requests.owes_checkpoint && !s->supervisor.stop.is_asked)
        requests_put_host(s, "checkpoint", "", "onward, since a restart cut the last one short");
}

void requests_ask_stop(struct supervision *s)
{
    struct run_request request = {.request = "stop"};
    struct error error;
    snprintf(request.by, sizeof request.by, "onward, after %s",
             s->signals.number               ? "a signal"
             : s->supervisor.stop.only_saves ? "the task could not go on"
                                             : "an earlier request");
    if (rundir_put_request(s->settings->rundir, &request, &error) == ONWARD_OK)
        return;
    supervise_say(s, "onward: the task cannot be asked to stop: %s", error.text);
    supervise_tell_type(s, SUPERVISOR_STOP_FAILED);
}

static void add_names(const struct supervision *s, struct words *words, enum host_standing standing,
                      enum host_state state, const char *verb)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < s->places->count; i++) {
        const struct supervised_host *host = &s->supervisor.hosts[i];
        bool is_idle = s->supervisor.policy.is_resident && state == HOST_IDLE && !host->next_share;
        if (host->standing != standing || host->state != state || is_idle)
            continue;
        const char *separator = count++ ? ", " : words->used ? "; " : "";
        words_add(words, "%s%s", separator, s->places->list[i].host.name);
    }
    if (count)
        words_add(words, " %s%s", verb, count == 1 ? "s" : "");
}

static void describe_change(const struct supervision *s, char *text, size_t text_bytes)
{
    const struct supervisor *supervisor = &s->supervisor;
    struct words words = words_start(text, text_bytes);
    add_names(s, &words, STANDING_LEAVING, HOST_WORKING, "leave");
    if (supervisor->changeover.change != CHANGE_REFILL)
        add_names(s, &words, STANDING_LISTED, HOST_IDLE,
                  supervisor->refill.is_asked ? "come" : "return");
    if (words.used == 0)
        words_add(&words, "%u of %u members are missing, and none can be spawned",
                  supervisor_missing_members(supervisor), supervisor_fitting_members(supervisor));
}

/* Only workers hold the state. Without one on a host of the next mpirun, the state would be lost.
 */
static bool has_staying_worker(const struct supervision *s)
{
    struct run_members members;
    bool found = false;
    if (rundir_read_members(s->settings->rundir, &members, NULL) == ONWARD_OK)
        for (uint32_t i = 0; i < members.count && !found; i++) {
            const struct place *place = s->places->is_alone
                                            ? s->places->list
                                            : places_find(s->places, members.list[i].host);
            found = members.list[i].rank >= 0 && place && supervise_host(s, place)->next_share > 0;
        }
    run_members_clear(&members);
    return found;
}

void requests_ask_yield(struct supervision *s, bool keeps_copies)
{
    struct yield *yield = &s->requests.yield;
    struct run_request request = {.count = 0};
    struct error error;
    snprintf(request.request, sizeof request.request, "%s",
             keeps_copies && has_staying_worker(s) ? "handover" : "restart");
    describe_change(s, yield->cause, sizeof yield->cause);
    snprintf(request.by, sizeof request.by, "onward, because %.255s", yield->cause);
    if (rundir_put_request(s->settings->rundir, &request, &error) == ONWARD_OK) {
        snprintf(yield->request, sizeof yield->request, "%s", request.name);
        return;
    }
    supervise_warn(s, error.text);
    supervise_tell_type(s, SUPERVISOR_YIELD_DROPPED);
}

bool requests_withdraw_yield(struct supervision *s)
{
    const char *name = s->requests.yield.request;
    return *name && rundir_withdraw_request(s->settings->rundir, name);
}

void requests_tell_yielded(struct supervision *s)
{
    struct yield *yield = &s->requests.yield;
    struct run_status status = yield->status = s->watch.status;
    yield->is_told = true;
    snprintf(status.state, sizeof status.state, "restarting");
    snprintf(status.text, sizeof status.text, "%s", yield->cause);
    status.exit_code = -1;
    rundir_write_status(s->settings->rundir, &status, NULL); /* A full disk keeps the old status. */
}

void requests_look_for_early_stop(struct supervision *s)
{
    struct run_request request;
    double now_s = clock_now_s();
    bool found = false;
    if (now_s < s->requests.stop_look_s || now_s - s->mpirun.begun_s < opening_s ||
        !supervisor_has_nothing_to_save(&s->supervisor))
        return;
    s->requests.stop_look_s = now_s + look_every_s;
    if (rundir_take_request_of(s->settings->rundir, "stop", &request, &found, NULL) == ONWARD_OK &&
        found)
        answer(s, &request, NULL);
}

/* Returns the reason to refuse the request, or NULL to accept it. */
static const char *refuse_while_waiting(const struct supervision *s,
                                        const struct run_request *request)
{
    struct hosts hosts = {.list = NULL};
    bool has_hosts = !strcmp(request->request, "hosts");
    if (!strcmp(request->request, "stop"))
        return NULL;
    if (!has_hosts && strcmp(request->request, "scale") != 0)
        return "the task waits for hosts";
    if (request->count < s->settings->allotment->min_workers)
        return "expected at least as many workers as --min, and as the program needs";
    bool is_valid = !has_hosts || host_changes_parse(request->hosts, &hosts);
    hosts_clear(&hosts);
    return is_valid ? NULL : "expected NAME:SLOTS,...";
}

void requests_answer_while_waiting(struct supervision *s)
{
    struct run_request request;
    if (requests_take(s, &request))
        answer(s, &request, refuse_while_waiting(s, &request));
}

/* Remembers an accepted checkpoint request, so that it is repeated after a restart if no commit
 * has met it. A task whose steps count seconds, such as a gang, is exempt. */
static void note_checkpoint(struct supervision *s, const json_t *event)
{
    bool is_endless = s->watch.status.step_count >= RUNDIR_ENDLESS_STEPS;
    s->requests.owes_checkpoint = !is_endless;
    s->requests.owed_step = json_integer_value(json_object_get(event, "step"));
}

/* A stop request that follows a signal comes from the launcher, and must not count as an
 * operator's. */
static void note_stop(struct supervision *s, const char *by)
{
    s->result->was_asked_to_stop |= !s->signals.number && !s->supervisor.stop.only_saves &&
                                    strcmp(by, RUNDIR_BY_FORMER_LAUNCHER) != 0;
    supervise_tell_type(s, SUPERVISOR_STOP);
    supervise_tell_type(s, SUPERVISOR_STOP_TAKEN);
}

static void note_accepted(struct supervision *s, const char *verb, const json_t *event)
{
    if (!strcmp(verb, "restart") || !strcmp(verb, "handover"))
        supervise_tell_type(s, SUPERVISOR_YIELD_TAKEN);
    else if (!strcmp(verb, "stop"))
        note_stop(s, event_text(event, "by"));
    else if (!strcmp(verb, "checkpoint"))
        note_checkpoint(s, event);
    host_changes_accepted(s, verb, event);
}

void requests_event(struct supervision *s, const json_t *event)
{
    const char *what = json_string_value(json_object_get(event, "event"));
    const char *verb = json_string_value(json_object_get(event, "request"));
    int64_t written = json_integer_value(json_object_get(event, "checkpoint_step"));
    bool is_accepted = json_is_true(json_object_get(event, "accepted"));
    if (!what)
        return;
    if (!strcmp(what, "checkpoint") && written >= s->requests.owed_step)
        s->requests.owes_checkpoint = false;
    else if (!strcmp(what, "epoch"))
        host_changes_epoch(s);
    else if (!strcmp(what, "request") && verb && is_accepted)
        note_accepted(s, verb, event);
}

static const struct batch_listener *find_listener(void)
{
    return batch_now() ? batch_now()->listener : NULL;
}

void requests_stop_listening(struct supervision *s)
{
    if (s->requests.is_listening)
        find_listener()->stop();
    s->requests.is_listening = false;
}

/* The listener runs on the first two hosts of the job, and starts again only if they change. */
void requests_listen(struct supervision *s)
{
    const struct batch_listener *listener = find_listener();
    uint32_t hosts[2] = {0, 0}, count = 0;
    for (uint32_t i = 0; i < s->places->count && count < 2; i++)
        if (s->places->list[i].usable && !s->places->list[i].job[0])
            hosts[count++] = i + 1;
    if (!listener || s->places->is_alone ||
        (s->requests.is_listening && !memcmp(hosts, s->requests.heard_on, sizeof hosts)))
        return;
    requests_stop_listening(s);
    listener->start(s->places, s->settings->job.give_back, s->leadership.lease.term == 0);
    memcpy(s->requests.heard_on, hosts, sizeof hosts);
    s->requests.is_listening = true;
}

/* Such a signal ends mpirun's daemons. Until mpirun noticed that, the workers of the launcher's
 * host would train on alone, and leave the other programs and their shards behind. */
static void take_signal_of_steps(struct supervision *s, int number)
{
    const struct supervisor *supervisor = &s->supervisor;
    signals_take(s, number);
    if (!supervisor->policy.is_resident || s->places->count == 1 || supervisor->stop.restarts > 0 ||
        !supervisor_is_running(supervisor) || !supervisor->run.progress.has_lineup)
        return;
    snprintf(s->cause.cut_off, sizeof s->cause.cut_off, "the job's steps were signalled");
    supervise_tell_outcome(s, OUTCOME_CUT_OFF);
}

void requests_look_at_batch(struct supervision *s)
{
    const struct batch_listener *listener = find_listener();
    struct batch_news item;
    while (listener && listener->take(&item))
        if (item.signal)
            take_signal_of_steps(s, item.signal);
        else
            requests_put_host(s, item.drains ? "drain" : "undrain", item.host, batch_now()->name);
}
