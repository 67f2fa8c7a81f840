/* slow_events.c - see slow_events.h. */
#include "runtime/controller/slow_events.h"

#include "base/words.h"
#include "runtime/controller/control.h"

enum { TEXT_BYTES = 400 };

double slow_event_excess(double step_ns, double healthy_step_ns)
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

void slow_event_log(struct onward *ow, const struct pace *pace, const struct pace_action *action)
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
        words_add(&words, "member %u (host %s)", action->member, host);
    } else {
        words_add(&words, "worker %u (member %u, host %s)", action->rank, action->member, host);
        json_object_set_new(event, "rank", json_integer(action->rank));
        json_object_set_new(event, "factor", json_real(action->factor));
        json_object_set_new(event, "subtasks", json_integer(action->range.count));
    }
    json_object_set_new(event, "what", json_string(describe(ow, pace, action, &words, event)));
    json_object_set_new(event, "text", json_string(text));
    control_event(ow, "slow", event);
}
