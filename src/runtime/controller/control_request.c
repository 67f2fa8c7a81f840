/* control_request.c - a request, from the launcher or from an operator's file, becomes an event
 * of the core, with an answer in the event log. */
#include <stdio.h>
#include <string.h>

#include "base/say.h"
#include "core/place.h"
#include "runtime/controller/control.h"
#include "runtime/controller/free_slots.h"
#include "store/rundir/rundir_request.h"

struct request_name {
    const char *name;
    uint8_t type;
};

static uint8_t type_of(const char *name)
{
    static const struct request_name names[] = {
        {"checkpoint", REQUEST_CHECKPOINT}, {"stop", REQUEST_STOP},   {"restart", REQUEST_STOP},
        {"handover", REQUEST_HANDOVER},     {"scale", REQUEST_SCALE}, {"drain", REQUEST_DRAIN},
        {"undrain", REQUEST_UNDRAIN},       {"hosts", REQUEST_SCALE}};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(names[i].name, name) == 0)
            return names[i].type;
    return 0;
}

static bool changes_lineup(uint8_t type)
{
    return type == REQUEST_SCALE || type == REQUEST_DRAIN || type == REQUEST_UNDRAIN;
}

/* Writes the request as text, such as "drain n3", "drain member 4" or "scale 6". */
static void describe(const struct run_request *request, char *text, size_t text_bytes)
{
    if (type_of(request->request) == REQUEST_SCALE)
        snprintf(text, text_bytes, "scale %lld", (long long)request->count);
    else if (request->member)
        snprintf(text, text_bytes, "%s member %lld", request->request, (long long)request->member);
    else
        snprintf(text, text_bytes, "%.15s %.40s", request->request, request->host);
}

static void explain_below_minimum(const struct onward *ow, const struct run_request *request,
                                  char *reason, size_t reason_bytes)
{
    const struct controller_policy *policy = controller_get_policy(ow->control->core);
    bool drains = type_of(request->request) == REQUEST_DRAIN;
    bool might_spawn = policy->can_spawn && policy->replace == REPLACE_SPAWN;
    snprintf(reason, reason_bytes, "fewer than the minimum of %u worker%s would be left (%s)%s",
             policy->min_workers, policy->min_workers == 1 ? "" : "s", control_name_minimum(ow),
             drains && might_spawn ? ", and no other host has room for them" : "");
}

static void explain(const struct onward *ow, const struct run_request *request,
                    enum request_verdict verdict, char *reason, size_t reason_bytes)
{
    switch (verdict) {
    case REQUEST_BELOW_MINIMUM:
        explain_below_minimum(ow, request, reason, reason_bytes);
        break;
    case REQUEST_BEYOND_LIMIT:
        snprintf(reason, reason_bytes, "expected at most %d workers", CONTROLLER_MAX_MEMBERS);
        break;
    case REQUEST_ENDING:
        snprintf(reason, reason_bytes, "the task is about to end");
        break;
    case REQUEST_NOBODY:
        if (request->member)
            snprintf(reason, reason_bytes, "member %lld is no worker or spare of this task",
                     (long long)request->member);
        else
            snprintf(reason, reason_bytes, "no worker or spare of this task is on host \"%.40s\"",
                     request->host);
        break;
    default:
        snprintf(reason, reason_bytes, "it cannot be met");
        break;
    }
}

/* Returns the verdict on a request without applying it. Fills in `reason` for a refusal. */
static enum request_verdict judge(const struct onward *ow, const struct run_request *request,
                                  const struct controller_event *event, char *reason,
                                  size_t reason_bytes)
{
    enum request_verdict verdict = controller_judge_request(ow->control->core, event);
    bool by_host = event->request == REQUEST_DRAIN || event->request == REQUEST_UNDRAIN;
    reason[0] = '\0';
    int64_t ranks = served_total(&ow->served, (uint32_t)ow->options.fixed_ranks);
    if (event->request == REQUEST_SCALE && ranks > 0 && request->count != ranks) {
        snprintf(reason, reason_bytes, "the program has %lld fixed rank%s", (long long)ranks,
                 ranks == 1 ? "" : "s");
        return REQUEST_UNKNOWN;
    }
    if (changes_lineup(event->request) && !transport_can_change(ow->transport)) {
        snprintf(
            reason, reason_bytes, "%s",
            ow->options.fixed_ranks > 0
                ? "these ranks cannot change their hosts while they run: use `onward stop', and go "
                  "on with other hosts"
                : "MPI runs without fault tolerance: use `onward stop', then `onward resume' with "
                  "another -n or --hosts");
        return REQUEST_UNKNOWN;
    }
    if (by_host && !request->member && !control_seat_host(ow, request->host))
        verdict = REQUEST_NOBODY; /* the core knows hosts by a hash alone */
    if (verdict != REQUEST_FITS && verdict != REQUEST_ALREADY)
        explain(ow, request, verdict, reason, reason_bytes);
    return verdict;
}

/* Returns how many workers the request leads to, including those that a spawn or a relaunch adds. A
 * host list implies a launcher, and so a possible relaunch. */
static int64_t expected_workers(const struct onward *ow, const struct run_request *request)
{
    const struct controller_policy *policy = controller_get_policy(ow->control->core);
    int64_t there = control_present_count(ow), slots = control_slot_count(ow, request->hosts);
    int64_t expected =
        request->count < policy->subtask_count ? request->count : policy->subtask_count;
    bool may_come = policy->can_spawn || policy->can_relaunch || *ow->options.hosts;
    if (type_of(request->request) == REQUEST_UNDRAIN)
        return expected; /* the drained host's slots are not in the list */
    slots = may_come && slots > there ? slots : there;
    return expected < slots ? expected : slots;
}

/* Returns whether the request waits for new workers, from a spawn or a relaunch. A scale does not
 * wait for workers that have no free slot, even if their spawn was ordered. */
static bool is_awaited(const struct onward *ow, const struct run_request *request)
{
    if (type_of(request->request) == REQUEST_SCALE)
        return expected_workers(ow, request) > control_present_count(ow);
    return control_awaits_newcomers(ow);
}

/* Returns the worker count for the core. Workers on added hosts are left out, because they arrive
 * only with the next relaunch. */
static uint32_t count_for_core(const struct onward *ow, const struct run_request *request)
{
    int64_t there = control_present_count(ow), slots = control_known_slot_count(ow, request->hosts);
    int64_t most = slots > there ? slots : there;
    return (uint32_t)(request->hosts[0] && request->count > most ? most : request->count);
}

static void tell(struct onward *ow, const struct run_request *request, bool accepted, bool changes,
                 const char *reason)
{
    if (request->is_accepted)
        return;
    json_t *extra = json_pack("{s:s, s:s, s:s, s:b}", "request", request->request, "by",
                              request->by, "name", request->name, "accepted", accepted);
    uint8_t type = type_of(request->request);
    if (type == REQUEST_SCALE)
        json_object_set_new(extra, "count", json_integer(request->count));
    else if (changes_lineup(type) && request->member)
        json_object_set_new(extra, "member", json_integer(request->member));
    else if (changes_lineup(type))
        json_object_set_new(extra, "host", json_string(request->host));
    if (request->hosts[0])
        json_object_set_new(extra, "hosts", json_string(request->hosts));
    uint32_t limit = controller_get_policy(ow->control->core)->subtask_count;
    if (accepted && request->count > limit)
        json_object_set_new(extra, "limit", json_integer(limit));
    if (accepted && changes_lineup(type))
        json_object_set_new(extra, "changes", json_boolean(changes));
    if (accepted && changes && request->count > 0)
        json_object_set_new(
            extra, "expected",
            json_integer(lineup_preferred_size(
                &ow->control->avoided_sizes, controller_get_policy(ow->control->core)->min_workers,
                (uint32_t)expected_workers(ow, request))));
    if (!accepted || *reason)
        json_object_set_new(extra, "reason", json_string(reason));
    control_event(ow, "request", extra);
}

/* Answers two kinds of host changes: refuses invalid ones, and applies those that ask for no
 * workers. Returns false for any other request. */
static bool answer_hosts(struct onward *ow, struct run_request *request)
{
    char reason[160] = "";
    bool grows;
    if (!request->hosts[0])
        return false;
    bool good = control_judge_hosts(ow, request, &grows, reason, sizeof reason);
    if (good && grows)
        return false;
    if (good)
        control_take_hosts(ow, request->hosts);
    tell(ow, request, good, false, reason);
    return true;
}

/* Answers a drain or undrain of a host that this mpirun lacks. Returns false for any other request.
 * After an undrain, the launcher probes the host and relaunches to include it. */
static bool answer_absent_host(struct onward *ow, struct run_request *request)
{
    uint32_t slots;
    uint8_t type = type_of(request->request);
    if ((type != REQUEST_DRAIN && type != REQUEST_UNDRAIN) || request->member ||
        control_seat_host(ow, request->host) || !control_is_absent(ow, request->host, &slots))
        return false;
    bool ends = controller_is_stopping(ow->control->core);
    bool changes = type == REQUEST_UNDRAIN && slots > 0;
    char reason[160] = "";
    if (ends)
        explain(ow, request, REQUEST_ENDING, reason, sizeof reason);
    if (!ends && type == REQUEST_UNDRAIN && !changes)
        snprintf(reason, sizeof reason, "nobody more is needed");
    request->count = controller_worker_count(ow->control->core) + slots;
    tell(ow, request, !ends, changes, reason);
    return true;
}

/* Judges a request, applies it and logs the answer. In the log, the answer precedes the new epoch
 * or the end that the request causes. */
static void answer(struct onward *ow, struct run_request *request)
{
    struct control *control = ow->control;
    char reason[160], cause[CAUSE_BYTES];
    if (!strcmp(request->request, "end-time")) {
        control_move_end(ow, request->end_time_s);
        return;
    }
    if (answer_hosts(ow, request) || answer_absent_host(ow, request))
        return;
    const char *host = control_seat_host(ow, request->host);
    struct controller_event event = {.type = EVENT_REQUEST,
                                     .request = type_of(request->request),
                                     .count = count_for_core(ow, request),
                                     .member = (uint32_t)request->member,
                                     .host = place_hash(host ? host : request->host)};
    if (event.request == REQUEST_HANDOVER && !transport_can_change(ow->transport))
        event.request = REQUEST_STOP;
    if (event.request == REQUEST_DRAIN)
        event.count = control_slots_after_drain(ow, &event);
    enum request_verdict verdict = judge(ow, request, &event, reason, sizeof reason);
    bool fits = verdict == REQUEST_FITS, is_accepted = fits || verdict == REQUEST_ALREADY;
    if (is_accepted && request->hosts[0])
        control_take_hosts(ow, request->hosts);
    event.restarts = strcmp(request->request, "stop") != 0;
    if (event.request == REQUEST_STOP || event.request == REQUEST_HANDOVER)
        control_note_stop(ow, event.restarts);
    if (!changes_lineup(event.request)) {
        tell(ow, request, fits, false, reason);
        if (event.request == REQUEST_CHECKPOINT && ow->options.service)
            control_event(ow, "checkpoint", /* a service saves its own progress */
                          json_pack("{s:I}", "checkpoint_step",
                                    (json_int_t)controller_checkpoint_step(control->core)));
        else if (fits)
            control_feed(ow, event);
        return;
    }
    if (is_accepted && event.request == REQUEST_DRAIN)
        control_leave_slow_out(ow);
    if (fits)
        control_feed(ow, event);
    bool changes = fits && (controller_in_change(control->core) ||
                            controller_defers(control->core) || is_awaited(ow, request));
    if (changes) {
        describe(request, cause, sizeof cause);
        control_note_cause(ow, "%s", cause);
    }
    tell(ow, request, is_accepted, changes, reason);
}

void control_stop_for_signal(struct onward *ow)
{
    const char *cause = ow->control->signal.cause;
    if (controller_is_stopping(ow->control->core))
        return;
    say("%s: task %s stops, with a checkpoint if the time allows", cause, ow->options.task);
    control_stay_awake(ow, duration_ns(1)); /* mpirun may soon kill its ranks. */
    struct run_request request = {.request = "stop"};
    snprintf(request.by, sizeof request.by, "%s", cause);
    answer(ow, &request);
}

static void answer_again(void *ow, struct run_request *request)
{
    answer(ow, request);
}

/* The inherited core is as it was when its lineup opened, and knows no later request. The roster is
 * still the one that the former controller judged by. A repeated request does no harm. */
void control_inherit_requests(struct onward *ow)
{
    struct error error;
    if (rundir_visit_accepted(ow->control->rundir, ow->role.epoch, answer_again, ow, &error) !=
        ONWARD_OK)
        control_warn(ow, "a request that the lost controller accepted may be forgotten: %.300s",
                     error.text);
}

bool control_take_request(struct onward *ow)
{
    struct run_request request;
    struct error error = {0};
    bool found = control_fetch_request(ow, &request);
    int code =
        found ? ONWARD_OK : rundir_take_request(ow->control->rundir, &request, &found, &error);
    if (code == ONWARD_ERR_FENCED)
        return false; /* the log belongs to another incarnation */
    if (code != ONWARD_OK)
        control_warn(ow, "%s", error.text);
    else if (found)
        answer(ow, &request);
    return code == ONWARD_OK && found;
}
