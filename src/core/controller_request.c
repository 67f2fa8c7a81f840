/* controller_request.c - the operator's requests: checkpoint, stop, handover, scale, drain,
 * undrain.
 *
 * A request is judged before it changes anything. Changes of the lineup are refused once the task
 * is finishing or stopping, since they would only delay the end. */
#include "core/controller_state.h"

static void request_checkpoint(struct controller_plain *plain)
{
    plain->checkpoint.requested = 1;
    plain->checkpoint.requested_step = plain->checkpoint.front_step;
}

/* The members' reports in a change tell whether their local copies hold the newest step. */
static void request_handover(struct controller *state, struct controller_actions *actions)
{
    if (end_is_near(state))
        return;
    state->plain.end.hands_over = 1;
    change_want(state, true, actions);
}

static void request_scale(struct controller *state, uint32_t count,
                          struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    plain->max_workers = count;
    plain->undrained_size = 0;
    plain->desired = policy_ceiling(&plain->policy, count);
    plain->change.scaled = 1;
    plain->spawn.is_free = plain->policy.can_spawn && plain->desired > state->lineup_size;
    if (plain->desired < state->lineup_size ||
        (plain->desired > state->lineup_size && controller_spare_count(state) > 0))
        change_want(state, true, actions);
}

static bool must_defer_scale(const struct controller *state, uint32_t count)
{
    return state->plain.halt.has_shards && count < state->lineup_size;
}

static bool is_meant(const struct roster_member *member, const struct controller_event *event)
{
    if (!member->is_worker)
        return false;
    return event->member != 0 ? member->shown.id == event->member
                              : member->shown.host == event->host;
}

static uint32_t meant_count(const struct controller *state, const struct controller_event *event,
                            uint8_t member_state)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < state->roster.count; i++) {
        const struct roster_member *member = state->roster.members[i];
        uint8_t coming_state = member->is_leaving ? MEMBER_DRAINING : member->shown.state;
        count += is_meant(member, event) && coming_state == member_state;
    }
    return count;
}

/* Lowers the desired size, so that a drained worker is replaced only by a spare. The workers of a
 * drained host are also spawned on other hosts. The size never falls below min_workers. */
static void expect_fewer(struct controller *state)
{
    struct controller_plain *plain = &state->plain;
    uint64_t usable = roster_usable_count(&state->roster) + roster_vacant_count(&state->roster);
    usable += change_may_spawn(plain) ? plain->halt.free_slots : 0;
    if (usable < plain->policy.min_workers)
        usable = plain->policy.min_workers;
    if (plain->undrained_size < plain->desired)
        plain->undrained_size = plain->desired;
    if (plain->desired > usable)
        plain->desired = (uint32_t)usable;
}

static void request_drain(struct controller *state, const struct controller_event *event,
                          struct controller_actions *actions)
{
    bool defers = false;
    for (uint32_t i = 0; i < state->roster.count && state->plain.halt.has_shards; i++)
        defers |= is_meant(state->roster.members[i], event) &&
                  state->roster.members[i]->shown.rank != CONTROLLER_NO_RANK;
    for (uint32_t i = 0; i < state->roster.count; i++) {
        struct roster_member *member = state->roster.members[i];
        if (is_meant(member, event) && defers)
            member->is_leaving = 1;
        else if (is_meant(member, event))
            member->shown.state = MEMBER_DRAINING;
    }
    state->plain.halt.free_slots = event->member ? 0 : event->count;
    if (defers)
        return;
    expect_fewer(state);
    change_want(state, true, actions);
}

/* Restores the desired size, so that members that died while drained are replaced. */
static void request_undrain(struct controller *state, const struct controller_event *event,
                            struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    uint32_t still_drained = 0;
    for (uint32_t i = 0; i < state->roster.count; i++) {
        struct roster_member *member = state->roster.members[i];
        still_drained += !is_meant(member, event) && member->shown.state == MEMBER_DRAINING;
        if (!is_meant(member, event))
            continue;
        member->shown.state = MEMBER_READY;
        member->is_leaving = 0;
        member->waited = 0; /* an undrained member counts as newly joined */
    }
    if (plain->desired + still_drained < plain->undrained_size)
        plain->desired = plain->undrained_size - still_drained;
    change_want(state, true, actions);
}

static enum request_verdict judge_scale(const struct controller_policy *policy, uint32_t count)
{
    if (count < policy->min_workers)
        return REQUEST_BELOW_MINIMUM;
    return count > CONTROLLER_MAX_MEMBERS ? REQUEST_BEYOND_LIMIT : REQUEST_FITS;
}

/* Counts the workers available after a drain, including those that could be spawned. */
static uint64_t workers_after(const struct controller *state, const struct controller_event *drain)
{
    uint64_t left = 0;
    for (uint32_t i = 0; i < state->roster.count; i++) {
        const struct roster_member *member = state->roster.members[i];
        left += roster_is_usable(member) && !member->is_leaving && !is_meant(member, drain);
    }
    return left + (change_may_spawn(&state->plain) ? drain->count : 0);
}

static enum request_verdict judge_members(const struct controller *state,
                                          const struct controller_event *event)
{
    bool drains = event->request == REQUEST_DRAIN;
    uint32_t ready = meant_count(state, event, MEMBER_READY);
    uint32_t draining = meant_count(state, event, MEMBER_DRAINING);
    if (ready + draining == 0)
        return REQUEST_NOBODY;
    if ((drains ? ready : draining) == 0)
        return REQUEST_ALREADY;
    return drains && workers_after(state, event) < state->plain.policy.min_workers
               ? REQUEST_BELOW_MINIMUM
               : REQUEST_FITS;
}

enum request_verdict controller_judge_request(const struct controller *state,
                                              const struct controller_event *event)
{
    const struct controller_plain *plain = &state->plain;
    if (event->request == REQUEST_CHECKPOINT || event->request == REQUEST_STOP ||
        event->request == REQUEST_HANDOVER)
        return REQUEST_FITS;
    if (event->request < REQUEST_CHECKPOINT || event->request > REQUEST_UNDRAIN)
        return REQUEST_UNKNOWN;
    if (plain->end.finish_given || plain->end.stop_requested || plain->ended)
        return REQUEST_ENDING;
    return event->request == REQUEST_SCALE ? judge_scale(&plain->policy, event->count)
                                           : judge_members(state, event);
}

static void take_scale(struct controller *state, uint32_t count, struct controller_actions *actions)
{
    state->plain.halt.scale_count = must_defer_scale(state, count) ? count : 0;
    if (state->plain.halt.scale_count == 0)
        request_scale(state, count, actions);
}

static void note_deferred(struct controller *state)
{
    struct halt_progress *halt = &state->plain.halt;
    halt->defers = halt->scale_count > 0;
    for (uint32_t i = 0; i < state->roster.count; i++)
        halt->defers |= state->roster.members[i]->is_leaving;
}

int request_take(struct controller *state, const struct controller_event *event,
                 struct controller_actions *actions)
{
    if (controller_judge_request(state, event) != REQUEST_FITS)
        return -1;
    if (event->request == REQUEST_CHECKPOINT)
        request_checkpoint(&state->plain);
    else if (event->request == REQUEST_STOP)
        end_ask_stop(&state->plain);
    else if (event->request == REQUEST_HANDOVER)
        request_handover(state, actions);
    else if (event->request == REQUEST_SCALE)
        take_scale(state, event->count, actions);
    else if (event->request == REQUEST_DRAIN)
        request_drain(state, event, actions);
    else
        request_undrain(state, event, actions);
    state->plain.halt.restarts |= event->request == REQUEST_STOP && event->restarts;
    note_deferred(state);
    return 0;
}

/* The change releases the workers, so it comes even if the request was taken back meanwhile. */
void request_advance(struct controller *state, struct controller_actions *actions)
{
    struct halt_progress *halt = &state->plain.halt;
    bool drains = false;
    if (!halt->is_reached || state->plain.in_change || state->plain.end.stop_requested)
        return;
    if (halt->scale_count > 0)
        request_scale(state, halt->scale_count, actions);
    for (uint32_t i = 0; i < state->roster.count; i++) {
        struct roster_member *member = state->roster.members[i];
        drains |= member->is_leaving;
        member->shown.state = member->is_leaving ? MEMBER_DRAINING : member->shown.state;
        member->is_leaving = 0;
    }
    if (drains)
        expect_fewer(state);
    halt->scale_count = halt->defers = 0;
    change_want(state, true, actions);
}

void request_take_needs(struct controller *state, const struct program_needs *needs,
                        struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    uint32_t least = needs->least_workers;
    plain->halt.has_shards |= needs->has_shards;
    if (least <= plain->policy.min_workers)
        return;
    if (least > policy_ceiling(&plain->policy, plain->max_workers)) {
        controller_give_up(state, GIVE_UP_CANNOT_FIT, actions);
        actions->items[actions->count - 1].count = least;
        return;
    }
    plain->policy.min_workers = least;
    if (plain->policy.max_workers < least) /* a scale has gone beyond it */
        plain->policy.max_workers = least;
    if (plain->halt.scale_count > 0 && plain->halt.scale_count < least)
        plain->halt.scale_count = least;
    plain->change.size_limit = 0;
    if (state->lineup_size < least)
        change_want(state, true, actions);
}
