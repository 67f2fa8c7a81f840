/* controller_end.c - the two orderly ends of a task: finish and stop.
 *
 * A task finishes when every worker has completed step_count. The final checkpoint and the workers'
 * final work follow. The checkpoint is skipped after a few failures, so that a full disk does not
 * cost the result. An epoch change restarts this sequence.
 *
 * A task stops on request, or shortly before the job's time limit. It first makes a few attempts at
 * a checkpoint of the last step that the workers complete. */
#include "core/controller_state.h"

static const int64_t end_reserve_us = 10000000; /* time to shut down after the checkpoint */

bool end_all_at_end(const struct controller *state)
{
    return !state->plain.in_change && state->plain.end.at_end_count == state->lineup_size;
}

void end_after_step(struct controller *state, int64_t step, struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    plain->policy.step_count = step;
    if (plain->checkpoint.flight.step > step)
        checkpoint_leave(state, actions);
    for (uint32_t i = 0; i < state->roster.count; i++) {
        struct roster_member *member = state->roster.members[i];
        bool is_there = member->shown.rank != CONTROLLER_NO_RANK && !member->at_end &&
                        member->shown.complete_step >= step;
        member->at_end |= is_there;
        plain->end.at_end_count += is_there;
    }
}

bool end_is_near(const struct controller *state)
{
    const struct controller_plain *plain = &state->plain;
    return plain->end.stop_requested || plain->end.finish_given || end_all_at_end(state);
}

int end_final_work(struct controller *state, const struct controller_event *event,
                   struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    struct roster_member *member = roster_find(&state->roster, event->member);
    (void)actions;
    if (member == NULL || member->shown.rank == CONTROLLER_NO_RANK || member->final_done ||
        plain->in_change || !plain->end.finish_given)
        return -1;
    member->final_done = 1;
    plain->end.final_done_count++;
    return 0;
}

/* Orders the final checkpoint if needed. Returns true once it is committed, unwanted, or has failed
 * too often. */
static bool final_checkpoint_is_settled(struct controller *state,
                                        struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    struct checkpoint_planner *planner = &plain->checkpoint;
    int64_t step_count = plain->policy.step_count;
    if (planner->flight.active)
        return false; /* wait until the checkpoint in flight ends or times out */
    if (!plain->policy.finish_checkpoint || restore_newest(&planner->committed) >= step_count)
        return true;
    if (planner->final_failures < FAILURE_LIMIT) {
        checkpoint_order(state, plain->checkpoint.front_step, false, actions);
        return false;
    }
    if (!plain->end.final_noted)
        controller_note(actions, NOTE_NO_FINAL_CHECKPOINT, 0, step_count, planner->final_failures);
    plain->end.final_noted = 1;
    return true;
}

static void finish_advance(struct controller *state, struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    if (!plain->end.finish_given && final_checkpoint_is_settled(state, actions)) {
        plain->end.finish_given = 1;
        controller_act(actions, ACTION_FINISH)->step = plain->policy.step_count;
    }
    if (plain->end.finish_given && plain->end.final_done_count == state->lineup_size) {
        plain->ended = 1;
        controller_act(actions, ACTION_COMPLETE)->step = plain->policy.step_count;
    }
}

void end_ask_stop(struct controller_plain *plain)
{
    if (plain->end.stop_requested)
        return;
    plain->end.stop_requested = 1;
    plain->end.stop_step = plain->best_step;
    plain->checkpoint.failures = plain->checkpoint.misses = 0;
    checkpoint_relax_margin(&plain->checkpoint);
}

void end_epoch_opened(struct controller_plain *plain)
{
    if (plain->holds && plain->resume_step < plain->end.stop_step)
        plain->end.stop_step = plain->resume_step; /* lost steps are not repeated before the stop */
}

int64_t end_stop_us(const struct controller_plain *plain)
{
    int64_t stop_us = plain->end.deadline_us - end_reserve_us - checkpoint_lead_us(plain);
    return plain->end.deadline_us == 0 ? 0 : stop_us < 1 ? 1 : stop_us;
}

static void look_at_end_time(struct controller *state, struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    if (plain->end.deadline_us == 0 || plain->end.stop_requested ||
        plain->now_us < end_stop_us(plain))
        return;
    int64_t left_us =
        plain->end.deadline_us > plain->now_us ? plain->end.deadline_us - plain->now_us : 0;
    end_ask_stop(plain);
    plain->end.is_near = 1;
    controller_note(actions, NOTE_END_TIME, 0, plain->best_step,
                    (uint32_t)(left_us / 1000000 < UINT32_MAX ? left_us / 1000000 : UINT32_MAX));
}

static bool may_stop(const struct controller_plain *plain)
{
    const struct checkpoint_planner *planner = &plain->checkpoint;
    bool must_halt = plain->halt.has_shards && plain->halt.restarts && !plain->halt.is_reached;
    return (restore_newest(&planner->committed) >= plain->end.stop_step && !must_halt) ||
           planner->failures >= FAILURE_LIMIT || planner->misses >= MISS_LIMIT;
}

static uint8_t reason_of_stop(const struct controller_plain *plain)
{
    return plain->end.is_near ? GIVE_UP_END_TIME : GIVE_UP_STOPPED;
}

/* A task without a lineup can write no checkpoint, so it stops at once. */
static void wait_advance(struct controller *state, struct controller_actions *actions)
{
    const struct controller_plain *plain = &state->plain;
    look_at_end_time(state, actions);
    if (plain->end.stop_requested)
        controller_give_up(state, reason_of_stop(plain), actions);
    else if (plain->now_us >= plain->change.wait_until_us)
        controller_give_up(state, GIVE_UP_TOO_FEW, actions);
}

void end_advance(struct controller *state, struct controller_actions *actions)
{
    const struct controller_plain *plain = &state->plain;
    if (plain->change.waits)
        wait_advance(state, actions);
    if (plain->in_change)
        return;
    if (end_all_at_end(state)) {
        finish_advance(state, actions);
        return;
    }
    look_at_end_time(state, actions);
    if (plain->end.stop_requested && may_stop(plain))
        controller_give_up(state, reason_of_stop(plain), actions);
}
