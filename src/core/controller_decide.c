/* controller_decide.c - the decision in an epoch change, once all living members have reported.
 *
 * change_gathered gives up, waits, orders a spawn, or opens an epoch. An opening names the workers
 * and the state that they resume from. */
#include "core/controller_state.h"

#include <assert.h>
#include <stdlib.h>

#include "core/lineup.h"

enum { SPARE_PASSES = 64 }; /* a change may take this many passes, plus two per member */

bool change_may_spawn(const struct controller_plain *plain)
{
    if (!plain->policy.can_spawn)
        return false;
    if (plain->spawn.is_free)
        return true;
    return plain->policy.replace == REPLACE_SPAWN &&
           policy_budget_left(&plain->policy, &plain->budget);
}

static struct policy_supply take_stock(const struct controller *state)
{
    const struct controller_plain *plain = &state->plain;
    struct policy_supply supply = {.desired = plain->desired,
                                   .max_workers = plain->max_workers,
                                   .scaled = plain->change.scaled};
    if (plain->change.size_limit > 0 && plain->change.size_limit < supply.max_workers)
        supply.max_workers = plain->change.size_limit;
    for (uint32_t i = 0; i < state->roster.count; i++) {
        const struct roster_member *member = state->roster.members[i];
        supply.coming += roster_is_vacant(member) && !member->is_forsaken;
        if (!roster_is_usable(member))
            continue;
        bool survivor = member->shown.rank != CONTROLLER_NO_RANK;
        supply.usable++;
        supply.survivors += survivor;
        supply.joiners += !survivor && !member->waited;
    }
    return supply;
}

/* Returns false after too many losses in a row without a new complete step. Each change counts at
 * most once. */
static bool progress_is_made(struct controller_plain *plain)
{
    if (plain->best_step > plain->change.step) {
        plain->stalled = 0;
    } else if (!plain->change.planned && !plain->change.stall_counted) {
        plain->change.stall_counted = 1;
        plain->stalled++;
    }
    return plain->stalled < plain->policy.no_progress_limit;
}

/* Returns whether the newest state died with the workers. Neither survivors nor spawned processes
 * can restore it, but a relaunch can read the hosts' local copies. The step of those copies is
 * unknown here, because workers do not report every step. */
static bool is_better_relaunched(const struct controller_plain *plain,
                                 const struct restore_choice *choice)
{
    bool is_far_back = choice->source == SOURCE_FRESH || choice->source == SOURCE_CHECKPOINT;
    return plain->policy.can_relaunch && !plain->policy.sharded && plain->has_worked &&
           is_far_back && choice->step < plain->policy.step_count;
}

/* Returns how many processes to spawn before a lineup can be formed. With min_workers left this is
 * 0: replacements are spawned later, while the others work. */
static uint32_t spawn_count(const struct controller_plain *plain,
                            const struct policy_supply *supply)
{
    const struct controller_policy *policy = &plain->policy;
    uint32_t wanted = plain->desired > policy->min_workers ? plain->desired : policy->min_workers;
    if (supply->usable >= policy->min_workers || plain->spawn.tried || !change_may_spawn(plain))
        return 0;
    return wanted - supply->usable;
}

void change_order_spawn(struct controller_plain *plain, uint32_t count,
                        struct controller_actions *actions)
{
    plain->spawn.was_free = plain->spawn.is_free;
    if (plain->spawn.is_free)
        plain->spawn.is_free = 0;
    else
        plain->budget.used++;
    plain->spawn.tried = plain->spawn.pending = 1;
    plain->spawn.asked = count;
    controller_act(actions, ACTION_SPAWN)->count = count;
}

/* Returns whether too few workers are left, but enough once the vacant members have programs. */
static bool may_wait(const struct controller_plain *plain, const struct policy_supply *supply)
{
    uint32_t least = plain->policy.min_workers;
    return supply->usable < least && supply->usable + supply->coming >= least &&
           !plain->end.stop_requested;
}

/* Shards are not read into fewer workers than are coming: the first of them might not have room. */
static bool awaits_readers(const struct controller_plain *plain, const struct policy_supply *supply,
                           const struct restore_choice *choice)
{
    return plain->halt.has_shards && choice->source != SOURCE_MEMBER && supply->coming > 0 &&
           !plain->end.stop_requested;
}

static void wait_for_programs(struct controller_plain *plain, const struct policy_supply *supply,
                              struct controller_actions *actions)
{
    if (plain->change.wait_until_us == 0) {
        uint32_t wait_s = plain->policy.program_wait_s;
        plain->change.wait_until_us =
            plain->now_us + (wait_s ? wait_s : CONTROLLER_WAIT_S) * (int64_t)1000000;
        if (supply->usable < plain->policy.min_workers)
            controller_note(actions, NOTE_WAITING, 0, plain->best_step, supply->usable);
    }
    plain->change.waits = 1;
    plain->change.passes--; /* the wait has its own bound */
    controller_act(actions, ACTION_WAIT);
}

/* Turns a requested hand-over into a stop. Returns whether that stop needs no checkpoint.
 * After a `scale`, the next incarnation may use only the hosts of spares, whose copies are old.
 * Kept shards need a checkpoint if a worker is to leave, or a spare may take a worker's place. */
static bool take_handover(struct controller_plain *plain, const struct policy_supply *supply,
                          bool is_kept)
{
    if (plain->max_workers != plain->policy.max_workers && supply->usable > supply->survivors)
        is_kept = false;
    if (plain->halt.has_shards &&
        (plain->halt.defers || plain->policy.spare_count > 0 || supply->usable > supply->survivors))
        is_kept = false;
    bool is_due = plain->end.hands_over && !plain->end.stop_requested;
    plain->halt.restarts |= is_due;
    plain->end.hands_over = 0;
    if (is_due)
        end_ask_stop(plain);
    return is_due && is_kept;
}

static uint8_t reason_of_too_few(const struct controller_plain *plain)
{
    bool may_replace = plain->policy.can_spawn && plain->policy.replace == REPLACE_SPAWN;
    if (plain->end.stop_requested)
        return GIVE_UP_STOPPED;
    if (may_replace && plain->policy.restart_budget > 0 && !plain->policy.can_relaunch &&
        !policy_budget_left(&plain->policy, &plain->budget))
        return GIVE_UP_BUDGET;
    return GIVE_UP_TOO_FEW;
}

/* The next usable member, from *next on, that was not in the lineup before. */
static uint32_t next_in_pool(const struct roster *roster, uint32_t *next)
{
    for (;; (*next)++) {
        assert(*next < roster->count);
        const struct roster_member *member = roster->members[*next];
        if (roster_is_usable(member) && member->shown.rank == CONTROLLER_NO_RANK)
            return roster->members[(*next)++]->shown.id;
    }
}

/* Fills `chosen` with the next lineup. Survivors keep their order. Other members first fill the
 * gaps, and the rest are appended. */
static void choose_workers(const struct controller *state, uint32_t survivors, uint32_t size,
                           uint32_t *chosen)
{
    uint32_t newcomers = size > survivors ? size - survivors : 0;
    uint32_t count = 0, next = 0;
    for (uint32_t rank = 0; rank < state->lineup_size && count < size; rank++) {
        const struct roster_member *member = roster_find(&state->roster, state->lineup[rank]);
        if (member != NULL && roster_is_usable(member)) {
            chosen[count++] = member->shown.id;
        } else if (newcomers > 0) {
            chosen[count++] = next_in_pool(&state->roster, &next);
            newcomers--;
        }
    }
    while (count < size)
        chosen[count++] = next_in_pool(&state->roster, &next);
}

static void set_lineup(struct controller *state, uint32_t *chosen, uint32_t size)
{
    for (uint32_t i = 0; i < state->roster.count; i++)
        state->roster.members[i]->shown.rank = CONTROLLER_NO_RANK;
    for (uint32_t rank = 0; rank < size; rank++)
        roster_find(&state->roster, chosen[rank])->shown.rank = (int32_t)rank;
    for (uint32_t i = 0; i < state->roster.count; i++) {
        struct roster_member *member = state->roster.members[i];
        member->passed_over = roster_is_usable(member) && member->shown.rank == CONTROLLER_NO_RANK;
    }
    free(state->lineup);
    state->lineup = chosen;
    state->lineup_size = size;
}

static uint32_t new_desired(const struct controller_plain *plain, uint32_t size)
{
    uint32_t ceiling = policy_ceiling(&plain->policy, plain->max_workers);
    bool shrinks = plain->policy.replace == REPLACE_NONE && !plain->change.scaled;
    uint32_t desired = shrinks || size > plain->desired ? size : plain->desired;
    return desired < ceiling ? desired : ceiling;
}

static void note_spare_workers(struct controller_plain *plain, uint32_t usable,
                               struct controller_actions *actions)
{
    uint32_t ceiling = policy_ceiling(&plain->policy, plain->max_workers);
    if (plain->spare_noted || usable <= ceiling + plain->policy.spare_count)
        return;
    plain->spare_noted = 1;
    controller_note(actions, NOTE_SPARE_WORKERS, 0, 0, usable - ceiling);
}

static void open_epoch(struct controller *state, const struct policy_supply *supply,
                       const struct restore_choice *choice, struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    int64_t lost = plain->known_step > choice->step ? plain->known_step - choice->step : 0;
    if (plain->epoch_opened == 0)
        note_spare_workers(plain, supply->usable, actions);
    if (lost > 0)
        controller_note(actions, NOTE_STEPS_LOST, 0, choice->step,
                        lost < UINT32_MAX ? (uint32_t)lost : UINT32_MAX);
    plain->desired = new_desired(plain, state->lineup_size);
    plain->epoch_given++;
    plain->resume_step = choice->step;
    if (choice->step > plain->best_step)
        plain->best_step = choice->step;
    if (choice->step > plain->known_step)
        plain->known_step = choice->step;
    plain->progress_step = plain->best_step;
    plain->change.opening = 1;
    struct controller_action *action = controller_act(actions, ACTION_OPEN_EPOCH);
    action->source = choice->source;
    action->member = choice->member;
    action->size = state->lineup_size;
    action->epoch = plain->epoch_given;
    action->step = choice->step;
    action->steps_lost = lost;
    if (plain->policy.only_saves)
        end_ask_stop(plain);
    plain->holds = plain->end.stop_requested;
    action->holds = plain->holds;
}

/* A member that idles only for the lineup's size may work again, even without replacement. */
static void excuse_idle(struct roster *roster, uint32_t count)
{
    for (uint32_t i = 0; i < roster->count && count > 0; i++)
        if (roster->members[i]->passed_over && !roster->members[i]->waited) {
            roster->members[i]->passed_over = 0;
            count--;
        }
}

static int decide_lineup(struct controller *state, const struct policy_supply *supply,
                         const struct lineup_sizes *avoided, const struct restore_choice *choice,
                         struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    uint32_t most = policy_size(&plain->policy, supply);
    uint32_t size = lineup_preferred_size(avoided, plain->policy.min_workers, most);
    if (choice->source == SOURCE_FRESH && plain->policy.sharded && !plain->policy.initial_kept &&
        plain->best_step > 0) {
        controller_give_up(state, GIVE_UP_NO_STATE, actions);
        return 0;
    }
    uint32_t *chosen = malloc(size * sizeof(*chosen));
    if (chosen == NULL)
        return -1;
    choose_workers(state, supply->survivors, size, chosen);
    set_lineup(state, chosen, size);
    excuse_idle(&state->roster, most - size);
    open_epoch(state, supply, choice, actions);
    return 0;
}

/* Counts a pending spawn as failed if an interrupted pass ordered it, or if this pass needs another
 * spawn. Otherwise its newcomers may still arrive. */
static void close_open_spawn(struct controller *state, bool too_few,
                             struct controller_actions *actions)
{
    struct controller_event none = {.type = EVENT_SPAWN_RESULT};
    if (state->plain.spawn.pending && (state->plain.spawn.tried || too_few))
        change_spawn_result(state, &none, actions);
}

int change_gathered(struct controller *state, const struct controller_event *event,
                    struct controller_actions *actions)
{
    struct controller_plain *plain = &state->plain;
    struct restore_choice choice;
    if (!plain->in_change || restore_choose(&state->roster, &plain->checkpoint.committed,
                                            plain->policy.sharded, &choice) != 0)
        return -1;
    struct policy_supply supply = take_stock(state);
    close_open_spawn(state, supply.usable < plain->policy.min_workers, actions);
    plain->change.opening = plain->change.waits = 0;
    plain->change.reform_wanted = REFORM_NO;
    bool hands_over = take_handover(plain, &supply, event->clean);
    uint32_t spawn = spawn_count(plain, &supply);
    if (!progress_is_made(plain) || plain->change.passes++ > SPARE_PASSES + 2 * state->roster.count)
        controller_give_up(state, GIVE_UP_NO_PROGRESS, actions);
    else if (hands_over || (plain->end.stop_requested && plain->epoch_given == 0))
        controller_give_up(state, GIVE_UP_STOPPED, actions);
    else if (is_better_relaunched(plain, &choice))
        controller_give_up(state, GIVE_UP_STATE_ON_HOSTS, actions);
    else if (may_wait(plain, &supply) || awaits_readers(plain, &supply, &choice))
        wait_for_programs(plain, &supply, actions);
    else if (spawn > 0)
        change_order_spawn(plain, spawn, actions);
    else if (supply.usable < plain->policy.min_workers)
        controller_give_up(state, reason_of_too_few(plain), actions);
    else
        return decide_lineup(state, &supply, event->avoided_sizes, &choice, actions);
    return 0;
}
