/* controller_checkpoint.c - decides when to take a checkpoint, and tracks it until its commit.
 *
 * At most one checkpoint is in flight. It is ordered for a step that no worker has reached: the
 * estimated current step plus a margin of about 50 ms. The margin doubles whenever an order reaches
 * a worker too late, and a long one shrinks again at a commit or a stop.
 *
 * With checkpoints every N steps, the next one is ordered as soon as the previous one ends. That
 * order is withdrawn if another checkpoint becomes due earlier. */
#include "core/controller_state.h"

#include <assert.h>

static const int64_t margin_us = 50000;
static const int64_t max_lasting_margin_us = 2000000;
static const int64_t max_since_report_us = 1000000;
static const int64_t min_sample_us = 100000;
static const int64_t max_margin_steps = 1000000;
static const int64_t grace_us = 120000000;
static const int64_t first_pause_us = 1000000;
static const int64_t assumed_duration_us = 1000000;
enum { MAX_DOUBLINGS = 6, FIRST_MARGIN_STEPS = 2 };

static int64_t limited(int64_t value, int64_t limit)
{
    return value < limit ? value : limit;
}

/* Converts `margins` times margin_us to a number of steps. */
static int64_t margin_steps(const struct checkpoint_planner *planner, int64_t margins)
{
    int64_t steps = planner->step_us > 0 ? margins * margin_us / planner->step_us : 0;
    return limited(steps, max_margin_steps) + FIRST_MARGIN_STEPS;
}

/* A step that a script cannot save counts as a miss too, so the margin would grow for ever. */
void checkpoint_relax_margin(struct checkpoint_planner *planner)
{
    while (planner->miss_factor > 1 &&
           planner->step_us >
               max_lasting_margin_us / (margin_steps(planner, 1) * planner->miss_factor))
        planner->miss_factor /= 2;
}

/* Estimates the step that the fastest worker is at now. */
static int64_t front_now(const struct controller_plain *plain)
{
    const struct checkpoint_planner *planner = &plain->checkpoint;
    int64_t since_us = limited(plain->now_us - planner->front_us, max_since_report_us);
    return planner->front_step + (planner->step_us > 0 ? since_us / planner->step_us : 0);
}

/* Returns the earliest step for which an order sent now should reach all workers in time. */
static int64_t next_step(const struct controller_plain *plain)
{
    const struct checkpoint_planner *planner = &plain->checkpoint;
    int64_t margin = margin_steps(planner, 1) * planner->miss_factor;
    int64_t step = front_now(plain) + limited(margin, max_margin_steps);
    int64_t committed = restore_newest(&planner->committed);
    return step > committed ? step : committed + 1;
}

/* Returns the later of `front` and known_step. During a change, reports advance only known_step. */
static int64_t ahead_of_known(const struct controller_plain *plain, int64_t front)
{
    return front > plain->known_step ? front : plain->known_step;
}

int64_t controller_current_step(const struct controller *state)
{
    return ahead_of_known(&state->plain, state->plain.checkpoint.front_step);
}

int64_t controller_counted_step(const struct controller *state)
{
    int64_t current = controller_current_step(state);
    int64_t safe =
        ahead_of_known(&state->plain, restore_newest(&state->plain.checkpoint.committed));
    return safe < current ? safe : current;
}

int64_t controller_order_step(const struct controller *state, uint32_t margins)
{
    const struct controller_plain *plain = &state->plain;
    int64_t front = ahead_of_known(plain, front_now(plain));
    return margins > 0 ? front + margin_steps(&plain->checkpoint, margins) : front;
}

static int64_t next_multiple(const struct controller_plain *plain)
{
    int64_t every = plain->policy.checkpoint_steps, first = next_step(plain);
    return (first + every - 1) / every * every;
}

static uint32_t doublings(const struct checkpoint_planner *planner)
{
    return planner->failures < MAX_DOUBLINGS ? planner->failures : MAX_DOUBLINGS;
}

/* Returns how long a checkpoint may make no progress before it is abandoned. The time grows with
 * each failure, or a state that takes longer to write would never be saved. */
static int64_t patience_us(const struct checkpoint_planner *planner)
{
    return (grace_us << doublings(planner)) + limited(4 * planner->step_us, POLICY_MAX_US) +
           limited(4 * planner->duration_us, POLICY_MAX_US) +
           limited(16 * planner->interval.cost_us, POLICY_MAX_US);
}

/* While step_us includes the program's setup, the age of the running step is the better guess. */
int64_t checkpoint_lead_us(const struct controller_plain *plain)
{
    const struct checkpoint_planner *planner = &plain->checkpoint;
    int64_t duration_us = planner->duration_us > 0 ? planner->duration_us : assumed_duration_us;
    int64_t step_us = planner->includes_setup
                          ? limited(planner->step_us, plain->now_us - planner->front_us)
                          : planner->step_us;
    return limited(2 * duration_us, POLICY_MAX_US) + limited(4 * step_us, POLICY_MAX_US);
}

int64_t checkpoint_interval_us(const struct controller_plain *plain)
{
    const struct controller_policy *policy = &plain->policy;
    if (!policy->checkpoint_auto)
        return policy->checkpoint_us;
    int64_t best = interval_us(&plain->checkpoint.interval, policy->checkpoint_min_us,
                               policy->checkpoint_max_us);
    return policy->checkpoint_us > 0 ? limited(best, policy->checkpoint_us) : best;
}

void checkpoint_epoch_opened(struct controller *state)
{
    struct controller_plain *plain = &state->plain;
    struct checkpoint_planner *planner = &plain->checkpoint;
    if (planner->last_us == 0)
        planner->last_us = plain->now_us;
    planner->front_step = planner->sample_step = plain->resume_step;
    planner->front_us = planner->sample_us = plain->now_us;
}

/* A busy controller takes waiting reports within microseconds of each other. Steps would then seem
 * to take no time, and orders would name a step that is minutes away. So a sample spans at least
 * min_sample_us. The first sample needs no such span, because it begins before any step. */
static void measure_step(struct checkpoint_planner *planner, int64_t step, int64_t now_us)
{
    bool is_first = planner->step_us == 0;
    int64_t span_us = now_us - planner->sample_us;
    if (step <= planner->sample_step || (!is_first && span_us < min_sample_us))
        return;
    int64_t took_us = span_us / (step - planner->sample_step);
    planner->step_us =
        is_first || planner->includes_setup ? took_us : (3 * planner->step_us + took_us) / 4;
    planner->includes_setup = is_first;
    planner->sample_step = step;
    planner->sample_us = now_us;
}

static int64_t put_off(int64_t since_us, int64_t pause_us, int64_t now_us)
{
    return pause_us < now_us - since_us ? since_us + pause_us : now_us;
}

void checkpoint_excuse_pause(struct controller_plain *plain, int64_t pause_us)
{
    struct checkpoint_planner *planner = &plain->checkpoint;
    planner->sample_us = put_off(planner->sample_us, pause_us, plain->now_us);
    planner->front_us = put_off(planner->front_us, pause_us, plain->now_us);
}

void checkpoint_step_complete(struct controller *state, int64_t step)
{
    struct controller_plain *plain = &state->plain;
    struct checkpoint_planner *planner = &plain->checkpoint;
    if (step <= planner->front_step)
        return;
    measure_step(planner, step, plain->now_us);
    if (planner->flight.active && planner->front_step < planner->flight.step)
        planner->flight.deadline_us = plain->now_us + patience_us(planner);
    planner->front_step = step;
    planner->front_us = plain->now_us;
}

static void end_flight(struct controller *state)
{
    state->plain.checkpoint.flight = (struct checkpoint_flight){0};
    for (uint32_t i = 0; i < state->roster.count; i++)
        state->roster.members[i]->shard_written = 0;
}

void checkpoint_leave(struct controller *state, struct controller_actions *actions)
{
    const struct checkpoint_flight *flight = &state->plain.checkpoint.flight;
    if (!flight->active || flight->committing)
        return;
    controller_act(actions, ACTION_ABANDON_CHECKPOINT)->step = flight->step;
    end_flight(state);
}

void checkpoint_order(struct controller *state, int64_t step, bool ahead,
                      struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    assert(!plain->checkpoint.flight.active);
    plain->checkpoint.flight = (struct checkpoint_flight){
        .active = 1,
        .ahead = ahead,
        .stops = plain->end.stop_requested,
        .halts = plain->halt.has_shards && (plain->halt.defers || plain->end.stop_requested) &&
                 step < plain->policy.step_count,
        .step = step,
        .ordered_us = plain->now_us,
        .deadline_us = plain->now_us + patience_us(&plain->checkpoint),
    };
    controller_act(actions, ACTION_TAKE_CHECKPOINT)->step = step;
}

int checkpoint_shard(struct controller *state, const struct controller_event *event,
                     struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    struct checkpoint_flight *flight = &plain->checkpoint.flight;
    struct roster_member *member = roster_find(&state->roster, event->member);
    if (member == NULL || member->shown.rank == CONTROLLER_NO_RANK || member->shard_written ||
        plain->in_change || !flight->active || flight->committing || event->step != flight->step)
        return -1;
    member->shard_written = 1;
    flight->shard_count++;
    if (event->cost_us > flight->cost_us)
        flight->cost_us = event->cost_us;
    int64_t took_us = event->took_us > event->cost_us ? event->took_us : event->cost_us;
    int64_t begun_us = took_us < plain->now_us ? plain->now_us - took_us : 0;
    if (flight->begun_us == 0 || begun_us < flight->begun_us)
        flight->begun_us = begun_us;
    if (flight->shard_count < state->lineup_size)
        return 0;
    flight->committing = 1;
    flight->deadline_us = plain->now_us + patience_us(&plain->checkpoint);
    controller_act(actions, ACTION_COMMIT_CHECKPOINT)->step = flight->step;
    return 0;
}

/* Records the timings of the checkpoint that was just committed. */
static void settle_flight(struct controller *state)
{
    struct checkpoint_planner *planner = &state->plain.checkpoint;
    int64_t took_us = state->plain.now_us - planner->flight.begun_us + 1;
    planner->duration_us =
        planner->duration_us == 0 ? took_us : (3 * planner->duration_us + took_us) / 4;
    planner->last_us = planner->flight.ordered_us;
    state->plain.halt.is_reached = planner->flight.halts;
    /* The workers have gone on behind a checkpoint that was ordered before the stop. */
    struct end_progress *end = &state->plain.end;
    if (end->stop_requested && !planner->flight.stops && front_now(&state->plain) > end->stop_step)
        end->stop_step = front_now(&state->plain);
    planner->failures = planner->misses = planner->final_failures = 0;
    checkpoint_relax_margin(planner);
    interval_observe_cost(&planner->interval, planner->flight.cost_us);
    if (planner->flight.step >= planner->requested_step)
        planner->requested = 0;
    end_flight(state);
}

int checkpoint_committed(struct controller *state, const struct controller_event *event,
                         struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    struct checkpoint_planner *planner = &plain->checkpoint;
    (void)actions;
    if (event->step < 0)
        return -1;
    restore_add(&planner->committed, event->step);
    if (event->step > plain->best_step)
        plain->best_step = event->step;
    if (planner->flight.committing && planner->flight.step == event->step)
        settle_flight(state);
    return 0;
}

/* Counts a checkpoint that failed by a full disk, a refused commit or a timeout. The pause before
 * the next attempt doubles. */
static void count_failure(struct controller *state, int64_t step,
                          struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    struct checkpoint_planner *planner = &plain->checkpoint;
    planner->not_before_us = plain->now_us + (first_pause_us << doublings(planner));
    planner->failures++;
    planner->final_failures += step >= plain->policy.step_count;
    if (planner->failures >= FAILURE_LIMIT)
        planner->requested = 0;
    controller_note(actions, NOTE_CHECKPOINT_FAILED, 0, step, planner->failures);
}

static void count_miss(struct controller_plain *plain, uint32_t member, int64_t step,
                       struct controller_actions *actions)
{
    struct checkpoint_planner *planner = &plain->checkpoint;
    planner->misses++;
    planner->final_failures += step >= plain->policy.step_count;
    if (planner->miss_factor < MAX_MISS_FACTOR)
        planner->miss_factor *= 2;
    controller_note(actions, NOTE_CHECKPOINT_MISSED, member, step, planner->misses);
}

static void fail_flight(struct controller *state, struct controller_actions *actions)
{
    if (state->plain.checkpoint.flight.halts)
        controller_act(actions, ACTION_END_HALT);
    checkpoint_leave(state, actions);
    end_flight(state);
}

int checkpoint_failed(struct controller *state, const struct controller_event *event,
                      struct controller_actions *actions)
{
    struct checkpoint_flight *flight = &state->plain.checkpoint.flight;
    if (!flight->active || event->step != flight->step ||
        (event->member != 0 &&
         (flight->committing || roster_find(&state->roster, event->member) == NULL)))
        return -1;
    fail_flight(state, actions);
    if (event->member != 0)
        count_miss(&state->plain, event->member, event->step, actions);
    else
        count_failure(state, event->step, actions);
    return 0;
}

int checkpoint_bad(struct controller *state, const struct controller_event *event,
                   struct controller_actions *actions)
{
    (void)actions;
    return restore_remove(&state->plain.checkpoint.committed, event->step) ? 0 : -1;
}

/* A script cannot save every step. With checkpoints every N steps, one of the next steps stands in
 * for a missed one, unless the next multiple is near. */
static bool makes_up_miss(const struct controller_plain *plain)
{
    const struct checkpoint_planner *planner = &plain->checkpoint;
    return planner->misses > 0 && planner->misses <= FAILURE_LIMIT && planner->step_us > 0 &&
           plain->policy.checkpoint_steps > first_pause_us / planner->step_us;
}

static bool is_due_now(const struct controller_plain *plain)
{
    const struct checkpoint_planner *planner = &plain->checkpoint;
    int64_t interval = checkpoint_interval_us(plain);
    if (plain->end.stop_requested)
        return true;
    if (plain->now_us < planner->not_before_us)
        return false;
    return planner->requested || plain->halt.defers || makes_up_miss(plain) ||
           (interval > 0 && plain->now_us - planner->last_us >= interval);
}

static void end_when_overdue(struct controller *state, struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    struct checkpoint_flight *flight = &plain->checkpoint.flight;
    int64_t step = flight->step;
    /* A periodic checkpoint waits for the program's setup, which may take any time. */
    bool is_periodic = !plain->end.stop_requested && !plain->checkpoint.requested && !flight->halts;
    if (flight->active && is_periodic && flight->shard_count == 0 && step > plain->resume_step &&
        plain->checkpoint.front_step == plain->resume_step)
        flight->deadline_us = plain->now_us + patience_us(&plain->checkpoint);
    if (!flight->active || plain->now_us < flight->deadline_us)
        return;
    fail_flight(state, actions);
    count_failure(state, step, actions);
}

/* Returns whether the checkpoint in flight should be withdrawn for an earlier one at `step`. An
 * order from a time of much shorter steps may lie beyond the grace time of a stop. */
static bool gives_way(const struct controller_plain *plain, int64_t step)
{
    const struct checkpoint_flight *flight = &plain->checkpoint.flight;
    bool is_outdated = plain->end.stop_requested && !flight->halts &&
                       flight->step - step > 2 * (step - plain->checkpoint.front_step);
    return (flight->ahead || is_outdated) && flight->shard_count == 0 && flight->step > step;
}

void controller_save_resting(struct controller *state, int64_t step)
{
    struct checkpoint_planner *planner = &state->plain.checkpoint;
    if (step != planner->front_step || restore_newest(&planner->committed) >= step ||
        (planner->flight.active && planner->flight.step <= step))
        return;
    state->plain.holds = planner->requested = 1;
    planner->requested_step = step;
    planner->flight.ahead = planner->flight.active;
}

static void order_due(struct controller *state, struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    int64_t step = plain->holds ? plain->checkpoint.front_step : next_step(plain);
    if (step >= plain->policy.step_count)
        return;       /* the final checkpoint is near */
    plain->holds = 0; /* if a worker is already past the step, a later step is ordered next */
    if (gives_way(plain, step))
        checkpoint_leave(state, actions);
    if (!plain->checkpoint.flight.active)
        checkpoint_order(state, step, false, actions);
}

static void order_multiple(struct controller *state, struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    if (plain->checkpoint.flight.active || plain->now_us < plain->checkpoint.not_before_us)
        return;
    int64_t step = next_multiple(plain);
    if (step < plain->policy.step_count)
        checkpoint_order(state, step, true, actions);
}

void checkpoint_advance(struct controller *state, struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    end_when_overdue(state, actions);
    if (plain->in_change || plain->end.finish_given || end_all_at_end(state))
        return;
    if (is_due_now(plain))
        order_due(state, actions);
    else if (plain->policy.checkpoint_steps > 0)
        order_multiple(state, actions);
}
