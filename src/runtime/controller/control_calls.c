/* control_calls.c - see control_calls.h. */
#include "runtime/controller/control_calls.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/keeper_call.h"
#include "runtime/controller/control.h"
#include "store/rundir/rundir_request.h"

/* The steps go on while Ctrl-Z or a slow reader holds the launcher up. */
static const double log_limit_s = 1, request_limit_s = 0.1, slots_limit_s = 3;

/* Releases the request. */
static int call(json_t *request)
{
    char *text = json_dumps(request, JSON_COMPACT);
    int fd = text ? keeper_call(text) : -1;
    free(text);
    json_decref(request);
    return fd;
}

static json_t *name_call(const struct onward *ow, const char *kind)
{
    return json_pack("{s:s, s:I}", "kind", kind, "incarnation", (json_int_t)ow->run.incarnation);
}

/* Returns the answer's value, which the caller releases, or NULL. */
static json_t *await_value(int *fd, double limit_s)
{
    char *text = keeper_call_await(fd, limit_s);
    json_t *answer = text ? json_loads(text, 0, NULL) : NULL;
    json_t *value = json_incref(json_object_get(answer, "value"));
    json_decref(answer);
    free(text);
    return value;
}

/* The launcher answers in order, so only the newest call is kept. Releases the event. */
static void send_event(struct onward *ow, json_t *event)
{
    json_t *request = name_call(ow, "event");
    json_object_set_new(request, "event", event);
    keeper_call_end(&ow->control->calls.event);
    ow->control->calls.event = call(request);
}

static void await_request(struct control_calls *calls)
{
    calls->request =
        call(json_pack("{s:s, s:s, s:b}", "kind", "get", "key", REQUESTS_KEY, "waits", true));
    calls->is_taking = false;
}

/* A call without an event tells the launcher that this controller makes calls. The
 * launcher's answer shows that the log has the former controller's last events. */
void control_begin_calls(struct onward *ow)
{
    ow->control->calls = (struct control_calls){.event = -1, .request = -1};
    if (!keeper_call_is_possible())
        return;
    send_event(ow, json_null());
    await_request(&ow->control->calls);
}

void control_end_calls(struct onward *ow)
{
    control_await_log(ow);
    keeper_call_end(&ow->control->calls.event);
    keeper_call_end(&ow->control->calls.request);
}

/* A log on a full disk must not stop the training; the status says how things stand. */
void control_event_at(struct onward *ow, const char *event, int64_t step, json_t *extra)
{
    struct control *control = ow->control;
    int64_t epoch = controller_epoch(control->core);
    if (keeper_call_is_possible())
        send_event(ow, rundir_make_event(control->rundir, event, epoch, step, extra));
    else
        rundir_event(control->rundir, event, epoch, step, extra, NULL);
    json_decref(extra);
}

void control_event(struct onward *ow, const char *event, json_t *extra)
{
    control_event_at(ow, event, controller_best_step(ow->control->core), extra);
}

void control_await_log(struct onward *ow)
{
    struct control_calls *calls = &ow->control->calls;
    free(keeper_call_await(&calls->event, calls->is_late ? 0 : log_limit_s));
    calls->is_late = calls->event >= 0;
}

/* The launcher can withdraw a request until it is fetched. So the controller first waits for a key
 * of the board, which costs the launcher nothing, and fetches only when it can act at once. */
bool control_fetch_request(struct onward *ow, struct run_request *request)
{
    struct control_calls *calls = &ow->control->calls;
    if (!keeper_call_is_possible())
        return false;
    json_t *value = await_value(&calls->request, 0);
    if (value && !calls->is_taking) {
        json_decref(value);
        calls->request = call(name_call(ow, "request"));
        calls->is_taking = true;
        value = await_value(&calls->request, request_limit_s);
    }
    bool is_found = value && rundir_decode_request(ow->control->rundir, value, request);
    json_decref(value);
    if (calls->request < 0)
        await_request(calls);
    return is_found;
}

json_t *control_ask_slot_limits(const struct onward *ow)
{
    int fd = call(name_call(ow, "slots"));
    json_t *limits = await_value(&fd, slots_limit_s);
    keeper_call_end(&fd);
    if (json_is_object(limits))
        return limits;
    json_decref(limits);
    return NULL;
}

bool control_announce_spawn(const struct onward *ow, const char *key, const char *environment,
                            const char *host_lines, char *host_file, size_t host_file_bytes)
{
    json_t *request = name_call(ow, "spawn");
    json_object_update_new(request, json_pack("{s:s, s:s, s:s}", "key", key, "environment",
                                              environment, "hosts", host_lines));
    int fd = call(request);
    json_t *path = await_value(&fd, slots_limit_s);
    keeper_call_end(&fd);
    bool fits = json_is_string(path) && json_string_length(path) < host_file_bytes;
    if (fits)
        strcpy(host_file, json_string_value(path));
    json_decref(path);
    return fits;
}

/* MPI reports only a killed process to the other members. */
static void confirm(const struct onward *ow, bool is_minority)
{
    if (!keeper_call_is_possible())
        return;
    json_t *request = name_call(ow, "confirm");
    json_object_set_new(request, "minority", json_boolean(is_minority));
    int fd = call(request);
    /* json_is_true is a macro, and evaluates its argument twice. */
    json_t *value = await_value(&fd, ow->options.reform_limit_s);
    if (!json_is_true(value))
        raise(SIGKILL);
    json_decref(value);
}

void control_confirm_takeover(const struct onward *ow)
{
    if (ow->seats.count > 0 && strcmp(ow->seats.list[0].host, ow->host) != 0)
        confirm(ow, false);
}

void control_confirm_hosts(const struct onward *ow, const struct change_report *reports, int count)
{
    json_t *missing = json_object();
    for (uint32_t i = 0; i < ow->seats.count; i++)
        json_object_set_nocheck(missing, ow->seats.list[i].host, json_true());
    size_t host_count = json_object_size(missing);
    for (int i = 0; i < count; i++)
        json_object_del(missing, reports[i].host);
    if (!missing || json_object_size(missing) > 0)
        confirm(ow, 2 * json_object_size(missing) > host_count);
    json_decref(missing);
}
