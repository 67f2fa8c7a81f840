/* controller_change.c - the course of an epoch change.
 *
 * A join, a drain and a crash take the same path: change_begin, the members' reports, the decision
 * (controller_decide.c), and EVENT_OPENED. An event between the decision and EVENT_OPENED causes
 * another change afterwards. If the pass fails, the next decision covers that event instead. */
#include "core/controller_state.h"

static void forget_epoch_work(struct controller *state)
{
    for (uint32_t i = 0; i < state->roster.count; i++) {
        struct roster_member *member = state->roster.members[i];
        member->shown.reported = false;
        member->at_end = member->shard_written = member->final_done = 0;
    }
    state->plain.end.at_end_count = 0;
    state->plain.end.final_done_count = 0;
    state->plain.end.finish_given = 0;
}

static void mark_unplanned(struct controller_plain *plain)
{
    if (plain->change.planned)
        interval_observe_failure(&plain->checkpoint.interval);
    plain->change.planned = 0;
}

void change_begin(struct controller *state, bool planned, struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    if (!plain->in_change) {
        plain->in_change = plain->change.planned = 1;
        plain->change.opening = plain->change.stall_counted = plain->spawn.tried = 0;
        plain->change.reform_wanted = REFORM_NO;
        plain->change.passes = 0;
        plain->change.step = plain->progress_step;
        checkpoint_leave(state, actions);
        plain->checkpoint.flight.halts = 0; /* the new epoch releases the workers */
        forget_epoch_work(state);
        controller_act(actions, ACTION_REFORM);
    } else if (plain->change.waits) {
        plain->change.waits = 0;
        forget_epoch_work(state);
        controller_act(actions, ACTION_REFORM);
    }
    if (!planned)
        mark_unplanned(plain);
}

void change_want(struct controller *state, bool planned, struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    uint8_t wanted = planned ? REFORM_PLANNED : REFORM_UNPLANNED;
    change_begin(state, planned, actions);
    if (plain->change.opening && plain->change.reform_wanted < wanted)
        plain->change.reform_wanted = wanted;
}

/* A successor resets the timers and pending work, which belonged to the dead controller. */
static void take_over(struct controller *state, struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    plain->checkpoint.flight = (struct checkpoint_flight){0};
    plain->checkpoint.committed.count = 0; /* the adapter reports the checkpoints anew */
    plain->checkpoint.last_us = plain->checkpoint.front_us = plain->now_us;
    plain->checkpoint.sample_step = plain->checkpoint.front_step;
    plain->checkpoint.sample_us = plain->now_us;
    plain->checkpoint.not_before_us = plain->now_us;
    plain->budget.not_before_us = plain->now_us;
    plain->spawn.pending = plain->spawn.came = plain->change.opening = 0;
    plain->change.reform_wanted = REFORM_NO;
    plain->change.waits = 0;
    plain->change.wait_until_us = 0;
    if (!plain->in_change) {
        change_begin(state, false, actions);
        return;
    }
    mark_unplanned(plain); /* the running change continues, with its count of passes */
    forget_epoch_work(state);
    controller_act(actions, ACTION_REFORM);
}

int change_start(struct controller *state, const struct controller_event *event,
                 struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    if (!plain->started) {
        plain->started = plain->in_change = plain->change.planned = 1;
        plain->epoch_given = plain->epoch_opened = event->epoch;
        plain->known_step = event->step;
        plain->end.deadline_us = event->end_us;
        interval_remember(&plain->checkpoint.interval, event->cost_us, event->observed_us,
                          event->count);
        return 0;
    }
    struct roster_member *successor = roster_find(&state->roster, event->member);
    if (successor == NULL)
        return -1;
    for (uint32_t i = 0; i < state->roster.count; i++)
        state->roster.members[i]->shown.is_controller = false;
    successor->shown.is_controller = true;
    state->waits_for_start = false;
    plain->now_us = event->now_us;
    plain->end.deadline_us = event->end_us;
    take_over(state, actions);
    return 0;
}

/* Advances known_step. Once an epoch has opened only workers count, because a spare may hold a step
 * that was rolled back. */
void change_note_step(struct controller *state, const struct roster_member *member, int64_t step)
{
    struct controller_plain *plain = &state->plain;
    /* Only the first pass of a change still has the ranks of the previous epoch. */
    bool is_first_pass = !plain->in_change || plain->change.passes == 0;
    bool counts = !plain->has_worked || (is_first_pass && member->shown.rank != CONTROLLER_NO_RANK);
    if (counts && step > plain->known_step)
        plain->known_step = step;
}

static bool is_host_drained(const struct controller *state, uint32_t host)
{
    uint32_t workers = 0, draining = 0;
    for (uint32_t i = 0; i < state->roster.count; i++) {
        const struct roster_member *member = state->roster.members[i];
        bool is_there = member->is_worker && member->shown.host == host;
        workers += is_there;
        draining += is_there && (member->is_leaving || member->shown.state == MEMBER_DRAINING);
    }
    return draining > 0 && draining == workers;
}

/* A host may be drained while a spawn onto it is under way. */
int change_registered(struct controller *state, const struct controller_event *event,
                      struct controller_actions *actions)
{
    bool is_drained = state->plain.spawn.came && is_host_drained(state, event->host);
    struct roster_member *member = roster_add(&state->roster, event->member);
    if (member == NULL)
        return -1;
    member->shown.state = is_drained ? MEMBER_DRAINING : MEMBER_READY;
    member->shown.host = event->host;
    member->shown.is_controller = event->is_controller;
    member->shown.is_vacant = event->is_vacant;
    member->is_worker = !event->is_controller;
    change_want(state, true, actions);
    member->shown.reported = true;
    member->shown.complete_step = event->step;
    member->shown.clean = event->clean && event->step >= 0;
    if (event->step > state->plain.best_step)
        state->plain.best_step = event->step;
    change_note_step(state, member, event->step);
    return 0;
}

int change_lost(struct controller *state, const struct controller_event *event,
                struct controller_actions *actions)
{
    if (roster_find(&state->roster, event->member) == NULL)
        return -1;
    change_want(state, false, actions);
    roster_remove(&state->roster, event->member);
    return 0;
}

int change_vacated(struct controller *state, const struct controller_event *event,
                   struct controller_actions *actions)
{
    const struct roster_member *lost = roster_find(&state->roster, event->member);
    if (lost == NULL || !lost->is_worker)
        return -1;
    struct roster_member *heir = roster_add(&state->roster, state->roster.next_id);
    if (heir == NULL)
        return -1;
    change_note_step(state, lost, event->step); /* the heir has no rank, so its report does not */
    heir->shown.host = lost->shown.host;
    heir->shown.state = lost->shown.state;
    heir->shown.is_controller = lost->shown.is_controller;
    heir->shown.is_vacant = true;
    heir->is_worker = 1;
    heir->is_leaving = lost->is_leaving;
    heir->is_forsaken = state->plain.policy.replace != REPLACE_SPAWN;
    return change_lost(state, event, actions);
}

/* The member's report in the change says whether it still has its program. */
int change_occupied(struct controller *state, const struct controller_event *event,
                    struct controller_actions *actions)
{
    const struct roster_member *member = roster_find(&state->roster, event->member);
    if (member == NULL || !member->shown.is_vacant || end_is_near(state))
        return -1;
    change_want(state, true, actions);
    return 0;
}

/* The adapter attempted only some of the ordered processes. Allow another spawn for the rest, even
 * within this change. */
static void order_others_again(struct controller_plain *plain)
{
    plain->spawn.tried = 0;
    plain->spawn.is_free = plain->spawn.was_free;
}

int change_spawn_result(struct controller *state, const struct controller_event *event,
                        struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    if (!plain->spawn.pending)
        return -1;
    bool in_part = event->tried > 0 && event->tried < plain->spawn.asked;
    uint32_t tried = in_part ? event->tried : plain->spawn.asked;
    plain->spawn.pending = 0;
    plain->spawn.came = event->count > 0;
    plain->spawn.goal = roster_usable_count(&state->roster) + event->count;
    if (event->count < tried && plain->policy.can_spawn)
        controller_note(actions, NOTE_SPAWN_FAILED, 0, plain->best_step, tried - event->count);
    if (event->count == 0)
        policy_spawn_failed(&plain->policy, &plain->budget, plain->now_us);
    else
        change_want(state, true, actions);
    if (in_part && event->count == tried)
        order_others_again(plain);
    return 0;
}

/* Updates the back-off after a spawn. The spawn counts as failed if its newcomers died before they
 * got a role, which prevents a tight loop of spawns. */
static void judge_spawn(struct controller *state)
{
    struct controller_plain *plain = &state->plain;
    if (!plain->spawn.came)
        return;
    plain->spawn.came = 0;
    uint32_t usable = roster_usable_count(&state->roster);
    if (usable >= plain->desired || usable >= plain->spawn.goal)
        policy_spawn_succeeded(&plain->budget);
    else
        policy_spawn_failed(&plain->policy, &plain->budget, plain->now_us);
}

/* Records that every worker now has the state of resume_step, and which members stay spare. */
static void enter_epoch(struct controller *state)
{
    struct controller_plain *plain = &state->plain;
    if (plain->resume_step != plain->policy.step_count)
        plain->policy.step_count = plain->end.step_limit;
    bool at_end = plain->resume_step >= plain->policy.step_count;
    for (uint32_t i = 0; i < state->roster.count; i++) {
        struct roster_member *member = state->roster.members[i];
        member->waited |= member->passed_over;
        if (member->shown.rank == CONTROLLER_NO_RANK)
            continue;
        member->waited = 0;
        member->shown.complete_step = plain->resume_step;
        member->shown.clean = true;
        member->at_end = at_end;
        plain->end.at_end_count += at_end;
    }
}

int change_opened(struct controller *state, const struct controller_event *event,
                  struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    uint8_t again = plain->change.reform_wanted;
    if (!plain->change.opening || event->epoch != plain->epoch_given)
        return -1;
    plain->in_change = plain->change.opening = plain->change.scaled = 0;
    plain->change.size_limit = 0;
    plain->change.wait_until_us = 0;
    plain->change.reform_wanted = REFORM_NO;
    plain->epoch_opened = plain->epoch_given;
    plain->known_step = plain->resume_step;
    plain->has_worked = 1;
    if (state->lineup_size >= plain->desired)
        plain->spawn.is_free = 0; /* the lineup reached its size without a spawn */
    judge_spawn(state);
    enter_epoch(state);
    checkpoint_epoch_opened(state);
    end_epoch_opened(plain);
    plain->halt.is_reached &= plain->holds;
    if (again != REFORM_NO)
        change_begin(state, again == REFORM_PLANNED, actions);
    return 0;
}

/* Makes the next pass of this change try one worker fewer. Later changes try the full size
 * again. */
int change_size_refused(struct controller *state, const struct controller_event *event,
                        struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    (void)actions;
    if (!plain->change.opening || event->count != state->lineup_size ||
        event->count <= plain->policy.min_workers)
        return -1;
    plain->change.size_limit = event->count - 1;
    return 0;
}

void change_advance_spawn(struct controller *state, struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    if (plain->in_change || plain->end.finish_given || plain->end.stop_requested ||
        plain->spawn.pending || state->lineup_size >= plain->desired || end_all_at_end(state) ||
        !change_may_spawn(plain) || plain->now_us < plain->budget.not_before_us)
        return;
    uint32_t there = roster_usable_count(&state->roster) + roster_vacant_count(&state->roster);
    if (there < plain->desired)
        change_order_spawn(plain, plain->desired - there, actions);
}
