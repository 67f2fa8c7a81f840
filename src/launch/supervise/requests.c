/* requests.c - see requests.h. */
#include "launch/supervise/requests.h"

#include <stdio.h>
#include <string.h>

#include "base/say.h"
#include "launch/batch/batch.h"
#include "launch/supervise/host_changes.h"
#include "launch/supervise/supervise_internal.h"
#include "store/rundir/rundir_request.h"

/* A request that cannot be read or moved away fails on every call, so its error is reported only
 * once. */
bool requests_take(struct supervisor *s, struct run_request *request)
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

void requests_answer(struct supervisor *s, const struct run_request *request, const char *reason)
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

void requests_put(struct supervisor *s, struct run_request *request)
{
    struct error error;
    if (s->waiting.is_on) /* The next start uses the hosts as they are by then. */
        return;
    if (rundir_put_request(s->settings->rundir, request, &error) != ONWARD_OK)
        supervise_warn(s, error.text);
}

void requests_put_host(struct supervisor *s, const char *verb, const char *host)
{
    struct run_request request = {.count = 0};
    snprintf(request.request, sizeof request.request, "%s", verb);
    snprintf(request.host, sizeof request.host, "%s", host);
    requests_put(s, &request);
}

void requests_ask_again(struct supervisor *s)
{
    s->stopping.is_taken = false;
    s->stopping.asked_s = clock_now_s();
    s->stopping.starts += stopping_is_asked(s);
    if (stopping_is_asked(s))
        stopping_ask(s);
    else if (s->requests.owes_checkpoint)
        requests_put_host(s, "checkpoint", "");
}

/* Remembers an accepted checkpoint request, so that it is repeated after a restart if no commit
 * has met it. A task whose steps count seconds, such as a gang, is exempt. */
static void note_checkpoint(struct supervisor *s, const json_t *event)
{
    bool is_endless = s->watch.status.step_count >= RUNDIR_ENDLESS_STEPS;
    s->requests.owes_checkpoint = !is_endless;
    s->requests.owed_step = json_integer_value(json_object_get(event, "step"));
}

/* A stop request that follows a signal comes from the launcher, and must not count as an
 * operator's. */
static void note_stop(struct supervisor *s)
{
    if (stopping_is_asked(s))
        return;
    s->result->was_asked_to_stop = true;
    s->stopping.asked_s = clock_now_s();
}

static void note_accepted(struct supervisor *s, const char *verb, const json_t *event)
{
    s->stopping.is_taken |= !strcmp(verb, "stop");
    s->move.is_taken |= !strcmp(verb, "restart");
    if (!strcmp(verb, "stop"))
        note_stop(s);
    else if (!strcmp(verb, "checkpoint"))
        note_checkpoint(s, event);
    host_changes_accepted(s, verb, event);
}

void requests_event(struct supervisor *s, const json_t *event)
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

void requests_listen(struct supervisor *s, bool begins)
{
    const struct batch_listener *listener = find_listener();
    if (listener && begins)
        listener->start(&s->settings->allotment->places, s->settings->give_back);
    else if (listener)
        listener->stop();
}

void requests_look_at_batch(struct supervisor *s)
{
    const struct batch_listener *listener = find_listener();
    struct batch_news item;
    while (listener && listener->take(&item))
        if (item.signal)
            stopping_take_signal(s, item.signal, false);
        else
            requests_put_host(s, item.drains ? "drain" : "undrain", item.host);
}
