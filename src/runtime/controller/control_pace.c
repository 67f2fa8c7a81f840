/* control_pace.c - see control_pace.h. */
#include "runtime/controller/control_pace.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/message.h"
#include "base/words.h"
#include "core/pace/pace.h"
#include "runtime/controller/control.h"

static const double default_name_s = 20, most_name_s = 86400;

/* ---- events ----
 * Writes the decisions about slow workers to the event log, with their figures. */

enum { TEXT_BYTES = 400 };

/* Returns by which part a step is longer than a healthy one: 0.2 for a fifth, and at least 0. */
static double slow_event_excess(double step_ns, double healthy_step_ns)
{
    return healthy_step_ns > 0 && step_ns > healthy_step_ns ? step_ns / healthy_step_ns - 1 : 0;
}

static void log_deal(struct onward *ow, const struct pace *pace, bool is_swap)
{
    json_t *ranges = json_array();
    for (uint32_t rank = 0; rank < pace_worker_count(pace); rank++) {
        struct lineup_range range = pace_ranges(pace)[rank];
        json_array_append_new(
            ranges, json_pack("[I, I]", (json_int_t)range.first, (json_int_t)range.count));
    }
    control_event(ow, "shares", json_pack("{s:b, s:o}", "swap", is_swap, "ranges", ranges));
}

static void describe_slow(const struct onward *ow, const struct pace *pace,
                          const struct pace_action *action, struct words *words, json_t *event)
{
    struct pace_cost cost = pace_cost(pace);
    double now = slow_event_excess(cost.step_ns, cost.healthy_step_ns);
    double equal = slow_event_excess(cost.equal_step_ns, cost.healthy_step_ns);
    if (pace_is_proven(pace))
        words_add(words, " is slow: it needs %.1f times as long for a subtask. It has %u of %u",
                  action->factor, action->range.count, ow->options.subtask_count);
    else
        words_add(words, " is slow, or has more work: it needs %.1f times as long as the others",
                  action->factor);
    words_add(words, ", and steps take %.0f %% longer", 100 * now);
    if (equal > now)
        words_add(words, " (%.0f %% with equal shares)", 100 * equal);
    json_object_set_new(event, "cost", json_real(now));
    json_object_set_new(event, "equal_cost", json_real(equal));
    json_object_set_new(event, "again", json_boolean(action->is_again));
}

static void add_times(json_t *event, const char *other_key, const struct pace_action *action)
{
    json_object_set_new(event, "step_s", json_real(action->step_ns / 1e9));
    json_object_set_new(event, other_key, json_real(action->other_step_ns / 1e9));
}

/* Returns the value of the key "what". */
static const char *describe(const struct onward *ow, const struct pace *pace,
                            const struct pace_action *action, struct words *words, json_t *event)
{
    switch (action->type) {
    case PACE_SLOW:
        describe_slow(ow, pace, action, words, event);
        return "named";
    case PACE_RECOVERED:
        words_add(words, " is no longer slow");
        return "recovered";
    case PACE_REMOVE:
        words_add(words,
                  " is %s: it needs %.1f times as long as the others. A step takes %.3g s with "
                  "it, and should take %.3g s without",
                  action->is_replaced ? "replaced by a spare" : "left out", action->factor,
                  action->step_ns / 1e9, action->other_step_ns / 1e9);
        add_times(event, "expected_step_s", action);
        return action->is_replaced ? "replaced" : "left_out";
    default:
        words_add(words, " may work again");
        if (action->was_useless)
            words_add(words, ": a step took %.3g s with it, and %.3g s without",
                      action->step_ns / 1e9, action->other_step_ns / 1e9);
        add_times(event, "step_without_s", action);
        return "returned";
    }
}

static void slow_event_log(struct onward *ow, const struct pace *pace,
                           const struct pace_action *action)
{
    char text[TEXT_BYTES];
    struct words words = words_start(text, sizeof text);
    if (action->type == PACE_DEAL) {
        log_deal(ow, pace, action->is_swap);
        return;
    }
    if (action->type == PACE_HEAVY) {
        control_event(ow, "heavy",
                      json_pack("{s:I, s:I, s:f}", "first", (json_int_t)action->range.first,
                                "count", (json_int_t)action->range.count, "factor",
                                action->factor));
        return;
    }
    const struct seat *seat = seats_find(&ow->seats, action->member);
    const char *host = seat ? seat->host : "";
    json_t *event = json_pack("{s:I, s:s}", "member", (json_int_t)action->member, "host", host);
    if (action->type == PACE_RETURN) {
        words_add(&words, "a worker on host %s", host);
    } else {
        words_add(&words, "%s",
                  MESSAGE(WORKER_MEMBER, "%u %u %s", action->rank, action->member, host)->text);
        json_object_set_new(event, "rank", json_integer(action->rank));
        json_object_set_new(event, "factor", json_real(action->factor));
        json_object_set_new(event, "subtasks", json_integer(action->range.count));
    }
    json_object_set_new(event, "what", json_string(describe(ow, pace, action, &words, event)));
    json_object_set_new(event, "text", json_string(text));
    control_event(ow, "slow", event);
}

/* ---- decisions ---- */

static int read_policy(struct pace_policy *policy, struct error *error)
{
    static const struct {
        const char *name;
        uint32_t remedies;
    } levels[] = {{"replace", REMEDY_NAME | REMEDY_DEAL | REMEDY_REMOVE},
                  {"share", REMEDY_NAME | REMEDY_DEAL},
                  {"name", REMEDY_NAME},
                  {"off", REMEDY_NONE}};
    const char *level = getenv("ONWARD_SLOW"), *seconds = getenv("ONWARD_SLOW_S");
    char *end = NULL;
    size_t i = 0, count = sizeof levels / sizeof *levels;
    while (level && *level && i < count && strcmp(level, levels[i].name) != 0)
        i++;
    if (i == count)
        return error_set(error, ONWARD_ERR_INPUT,
                         "environment variable ONWARD_SLOW is '%.40s', expected off, name, share "
                         "or replace",
                         level);
    double name_s = seconds && *seconds ? strtod(seconds, &end) : default_name_s;
    if ((end && *end) || !(name_s > 0 && name_s <= most_name_s))
        return error_set(error, ONWARD_ERR_INPUT,
                         "environment variable ONWARD_SLOW_S is '%.40s', expected seconds: more "
                         "than 0, and at most %g",
                         seconds, most_name_s);
    policy->remedies = levels[i].remedies;
    policy->name_ns = duration_ns(name_s);
    return ONWARD_OK;
}

int control_check_pace(struct error *error)
{
    struct pace_policy policy;
    return read_policy(&policy, error);
}

/* A lost offer is repeated with worker 0's next report. */
static void offer_deal(struct onward *ow)
{
    const struct pace *core = ow->control->pace.core;
    const struct seat *first = seats_of_rank(&ow->seats, 0);
    size_t tail = pace_worker_count(core) * sizeof(struct lineup_range);
    struct message *order = first ? malloc(sizeof *order + tail) : NULL;
    if (!order)
        return;
    *order = (struct message){.kind = ORDER_DEAL,
                              .epoch = ow->control->pace.epoch,
                              .array_count = pace_worker_count(core),
                              .pace.deal = pace_deal(core)};
    memcpy(order + 1, pace_ranges(core), tail);
    if (first->member == ow->member)
        worker_take_order(ow, order);
    else
        transport_send(ow->transport, (int)(first - ow->seats.list), order, sizeof *order + tail);
    free(order);
}

static void ask_for_member(struct onward *ow, const struct pace_action *action, uint8_t request)
{
    struct controller_event event = {
        .type = EVENT_REQUEST, .request = request, .member = action->member};
    if (controller_judge_request(ow->control->core, &event) != REQUEST_FITS)
        return;
    slow_event_log(ow, ow->control->pace.core, action);
    if (!epoch_is_changing(ow))
        control_note_cause(ow, "a slow worker %s", request == REQUEST_DRAIN ? "left" : "returns");
    control_feed(ow, event);
}

static void act(struct onward *ow)
{
    struct pace_action action;
    while (!ow->end.is_known && pace_next_action(ow->control->pace.core, &action)) {
        if (action.type == PACE_DEAL)
            offer_deal(ow);
        if (action.type == PACE_REMOVE || action.type == PACE_RETURN)
            ask_for_member(ow, &action,
                           action.type == PACE_REMOVE ? REQUEST_DRAIN : REQUEST_UNDRAIN);
        else
            slow_event_log(ow, ow->control->pace.core, &action);
    }
}

void control_open_pace(struct onward *ow)
{
    struct control_pace *pace = &ow->control->pace;
    struct pace_policy policy = {.subtask_count = ow->options.subtask_count};
    uint32_t count = controller_worker_count(ow->control->core);
    if (!pace->core && !ow->options.service && read_policy(&policy, NULL) == ONWARD_OK &&
        policy.remedies != REMEDY_NONE)
        pace->core = pace_create(&policy);
    uint32_t *members = pace->core ? calloc(count, sizeof *members) : NULL;
    if (!members)
        return;
    for (uint32_t i = 0; i < ow->seats.count; i++)
        if ((uint32_t)ow->seats.list[i].rank < count)
            members[ow->seats.list[i].rank] = ow->seats.list[i].member;
    pace->epoch = pace_take_lineup(pace->core, members, count) ? ow->role.epoch : 0;
    pace->spare_count =
        ow->options.replace == ONWARD_REPLACE_NONE ? 0 : controller_spare_count(ow->control->core);
    free(members);
    act(ow);
}

static bool knows_lineup(const struct onward *ow)
{
    const struct control *control = ow->control;
    return control->pace.core && control->pace.epoch == controller_epoch(control->core) &&
           !controller_in_change(control->core);
}

void control_take_pace(struct onward *ow, const struct message *message)
{
    struct control_pace *pace = &ow->control->pace;
    const struct core_member *member = controller_find(ow->control->core, message->member);
    if (!knows_lineup(ow) || message->epoch != pace->epoch || !member || member->rank < 0)
        return;
    if (member->rank == 0 && message->pace.deal != pace_deal(pace->core))
        offer_deal(ow);
    struct pace_room room = {pace->spare_count, (uint32_t)ow->options.min_workers};
    pace_take_sample(pace->core, (uint32_t)member->rank, &message->pace, &room);
    act(ow);
}

void control_recall_slow(struct onward *ow)
{
    const struct controller *core = ow->control->core;
    int usable = 0;
    for (uint32_t i = 0; i < controller_member_count(core); i++) {
        const struct core_member *member = controller_member(core, i);
        bool is_dedicated = ow->dedicated && member->is_controller;
        usable += member->state == MEMBER_READY && !member->is_vacant && !is_dedicated;
    }
    if (!ow->control->pace.core || usable >= ow->options.min_workers)
        return;
    pace_recall(ow->control->pace.core);
    act(ow);
}

void control_leave_slow_out(struct onward *ow)
{
    if (ow->control->pace.core)
        pace_forget_removed(ow->control->pace.core);
}

void control_fill_slow(const struct onward *ow, struct run_slow *slow)
{
    const struct pace *core = ow->control->pace.core;
    struct pace_action named;
    uint32_t removed = core ? pace_removed_count(core) : 0;
    uint32_t drained = removed > 0 ? controller_draining_count(ow->control->core) : 0;
    *slow = (struct run_slow){.removed = removed < drained ? removed : drained};
    for (uint32_t rank = 0; knows_lineup(ow) && rank < pace_worker_count(core); rank++) {
        if (!pace_is_named(core, rank, &named) || slow->count++ >= RUNDIR_SLOW_WORKERS)
            continue;
        const struct seat *seat = seats_find(&ow->seats, named.member);
        struct run_slow_worker *one = &slow->list[slow->count - 1];
        *one = (struct run_slow_worker){named.member, rank, named.range.count, named.factor, ""};
        snprintf(one->host, sizeof one->host, "%s", seat ? seat->host : "");
    }
    if (slow->count > 0) {
        struct pace_cost cost = pace_cost(core);
        slow->cost = slow_event_excess(cost.step_ns, cost.healthy_step_ns);
    }
}

void control_release_pace(struct onward *ow)
{
    pace_destroy(ow->control->pace.core);
}
