/* roll_call.c - see roll_call.h. */
#include "runtime/worker/roll_call.h"

#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "runtime/worker/worker.h"
#include "store/rundir/health_record.h"

struct roll {
    struct roll_answer *answers;
    uint32_t count, rank;
    struct roll_verdict verdict;
    int *group;        /* room for the ranks of one transfer */
    const void *state; /* what this worker offers to the newcomers */
};

/* A relay may be killed between any two of these writes. Its program then has either no result to
 * offer, or the right one. */
void roll_end_round(struct onward *ow, int64_t result_lineup, size_t result_bytes)
{
    struct kept_place *place = ow->kept->place;
    place->result_lineup = 0;
    place->result_bytes = (int64_t)result_bytes;
    atomic_signal_fence(memory_order_seq_cst);
    place->round++;
    atomic_signal_fence(memory_order_seq_cst);
    place->result_lineup = result_lineup;
    place->has_turn = false;
}

/* A state that has just arrived is in a checkpoint, or may still lack its large tensors. */
void roll_mark_holding(struct onward *ow)
{
    mark_holding(ow, kept_step(ow) <= ow->kept->arrived_step ? BEAT_HOLDS_NOTHING
                     : kept_has_shards(ow)                   ? BEAT_HOLDS_SHARD
                                                             : BEAT_HOLDS_STATE);
}

void roll_take_arrival(struct onward *ow)
{
    const struct kept_origin *origin = &ow->kept->arrival.origin;
    struct kept_place *place = ow->kept->place;
    place->step = ow->complete_step = origin->step;
    place->is_finished = origin->is_finished;
    if (ow->kept->arrival.has_shards)
        place->has_shards = true;
    place->round = origin->round;
    ow->kept->arrived_step = origin->step;
    roll_mark_holding(ow);
}

void roll_opened(struct onward *ow)
{
    struct kept *kept = ow->kept;
    kept->is_agreed = kept->has_newcomers = kept->is_summing = false;
    if (kept_step(ow) >= 0 && ow->role.rank >= 0)
        ow->complete_step = kept_step(ow);
    roll_mark_holding(ow);
}

static enum roll_standing standing_of(const struct roll *roll, uint32_t rank)
{
    return roll_standing(roll->answers, &roll->verdict, rank);
}

/* Lists `root` and the workers of one standing in roll->group. Returns how many they are. */
static uint32_t list_group(struct roll *roll, int root, enum roll_standing standing)
{
    uint32_t count = 0;
    roll->group[count++] = root;
    for (uint32_t i = 0; i < roll->count; i++)
        if (standing_of(roll, i) == standing)
            roll->group[count++] = (int)i;
    return count;
}

static bool fail(struct onward *ow)
{
    transport_interrupt(ow->transport);
    return false;
}

static bool bring_result(struct onward *ow, struct roll *roll)
{
    struct kept *kept = ow->kept;
    bool is_behind = standing_of(roll, roll->rank) == ROLL_BEHIND;
    if (!is_behind && roll->verdict.giver != (int32_t)roll->rank)
        return true;
    uint32_t count = list_group(roll, roll->verdict.giver, ROLL_BEHIND);
    const struct roll_answer *giver = &roll->answers[roll->verdict.giver];
    size_t bytes = (size_t)giver->result_bytes;
    if (count == 1)
        return true;
    void *result = giver->result_lineup == KEPT_ANY_LINEUP
                       ? kept->place->result
                       : kept->find_total(kept->total_context, bytes);
    if (is_behind)
        kept->place->result_lineup = 0;
    if (!result || !sums_spread(ow, roll->group, count, result, bytes))
        return fail(ow);
    if (is_behind)
        roll_end_round(ow, giver->result_lineup, bytes);
    return true;
}

static bool bring_state(struct onward *ow, struct roll *roll)
{
    const struct roll_answer *leader = &roll->answers[roll->verdict.leader];
    bool is_newcomer = standing_of(roll, roll->rank) == ROLL_NEWCOMER;
    if (!is_newcomer && roll->verdict.leader != (int32_t)roll->rank)
        return true;
    void *state = is_newcomer ? kept_expect(ow, (size_t)leader->bytes) : (void *)roll->state;
    if (!state) {
        onward_give_up(ow, ONWARD_ERR_MEMORY, ow->error.text);
        return fail(ow);
    }
    uint32_t count = list_group(roll, roll->verdict.leader, ROLL_NEWCOMER);
    if (!sums_spread(ow, roll->group, count, state, (size_t)leader->bytes))
        return fail(ow);
    if (is_newcomer) {
        ow->kept->arrival.origin =
            (struct kept_origin){leader->round, leader->step, leader->is_finished};
        roll_take_arrival(ow);
    }
    return true;
}

/* Shares the subtasks out among the holders. With has_all, the newcomers have become holders. */
static void agree(struct onward *ow, const struct roll *roll, bool has_all)
{
    struct kept *kept = ow->kept;
    struct lineup_range range = {0, 0};
    kept->holder_count = 0;
    for (uint32_t i = 0; i < roll->count; i++) {
        if (i == roll->rank)
            kept->holder_index = kept->holder_count;
        if (has_all || standing_of(roll, i) == ROLL_FRONT)
            kept->holders[kept->holder_count++] = (int)i;
    }
    kept->is_agreed = true;
    kept->has_newcomers = kept->holder_count < roll->count;
    if (kept->place->round == 0)
        return;
    range = lineup_split(ow->options.subtask_count, kept->holder_count, kept->holder_index);
    ow->role.first = range.first;
    ow->role.count = range.count;
    sums_confine(ow, kept->holders, kept->holder_count, kept->holder_index);
    deal_apply(ow);
    kept->place->result_lineup = 0;
    kept->place->lineup = ow->run.incarnation << 32 | ow->role.epoch;
}

/* The program stands in or before a step that the others have left behind, and cannot skip ahead
 * from there. It joins as a newcomer, or else its successor does. */
static void retire(struct onward *ow, const struct roll *roll)
{
    char text[WARNING_BYTES];
    snprintf(text, sizeof text,
             "worker %u is still in step %lld, and the others in step %lld: its program %s",
             roll->rank, (long long)ow->kept->place->step,
             (long long)roll->answers[roll->verdict.leader].step,
             ow->kept->place->rejoins ? "catches up" : "is ended");
    worker_note_warning(ow, text);
    ow->kept->place->round = 0;
    pid_t program = ow->occupant.is_relay ? ow->occupant.pid : getpid();
    if (program <= 0 || ow->kept->place->rejoins)
        return;
    ow->occupant.outdated_pid = ow->occupant.pid;
    health_record_excuse(ow->host, program);
    kill(program, SIGKILL);
}

static void refuse_stray(struct onward *ow, const struct roll *roll)
{
    char text[WARNING_BYTES];
    snprintf(text, sizeof text,
             "workers %d and %d make different calls in step %lld: expected the same sums, the "
             "same work done once, and the same end on every worker",
             roll->verdict.leader, roll->verdict.stray,
             (long long)roll->answers[roll->verdict.leader].step);
    onward_give_up(ow, ONWARD_ERR_ORDER, text);
}

static enum roll_outcome refuse_for_memory(struct onward *ow)
{
    onward_give_up(ow, ONWARD_ERR_MEMORY, "no memory for a roll call");
    return ROLL_AGAIN;
}

static enum roll_outcome act(struct onward *ow, struct roll *roll)
{
    ow->kept->verdict = roll->verdict = roll_judge(roll->answers, roll->count);
    if (roll->verdict.has_shards)
        ow->kept->place->has_shards = true;
    if (roll->verdict.leader < 0) { /* The next change finds a checkpoint. */
        fail(ow);
        return ROLL_AGAIN;
    }
    const struct roll_answer *leader = &roll->answers[roll->verdict.leader];
    bool hands_over = roll->verdict.is_agreed && leader->wish == WISH_NEXT && leader->bytes > 0;
    if (standing_of(roll, roll->rank) != ROLL_BEHIND)
        ow->kept->place->meeting_round = hands_over || roll->verdict.meets ? leader->round : 0;
    if (roll->verdict.stray >= 0)
        refuse_stray(ow, roll);
    else if (standing_of(roll, roll->rank) == ROLL_OUTDATED)
        retire(ow, roll);
    else if (!roll->verdict.is_agreed)
        bring_result(ow, roll);
    if (!roll->verdict.is_agreed || roll->verdict.stray >= 0)
        return ROLL_AGAIN;
    if (hands_over && !bring_state(ow, roll))
        return ROLL_AGAIN;
    agree(ow, roll, hands_over);
    if (ow->kept->place->round == 0 && leader->wish == WISH_TOTAL)
        sums_stand_by(ow);
    else if (leader->wish == WISH_TOTAL && !pieces_plan(ow, roll->answers))
        return refuse_for_memory(ow);
    return ROLL_AGREED;
}

/* Only a roll call shows that a newcomer waits, so the leader saves its state for the next one. */
static bool offer_state(struct onward *ow, struct roll *roll, size_t *bytes)
{
    struct kept *kept = ow->kept;
    if (!kept->is_agreed || !kept->has_newcomers || kept->holder_index != 0)
        return true;
    kept->is_for_newcomer = !kept->place->is_finished && kept->place->step < ow->options.step_count;
    roll->state = kept_save(ow, bytes);
    kept->is_for_newcomer = false;
    if (!roll->state && kept->place->round > 0 && !transport_loss_seen(ow->transport))
        onward_give_up(ow, ONWARD_ERR_GAVE_UP, "the program could not save its state");
    return roll->state != NULL;
}

enum roll_outcome roll_call(struct onward *ow, enum roll_wish wish, size_t bytes)
{
    struct kept *kept = ow->kept;
    struct roll roll = {.count = (uint32_t)ow->role.size, .rank = (uint32_t)ow->role.rank};
    if (wish == WISH_NEXT && !offer_state(ow, &roll, &bytes))
        return ROLL_AGAIN;
    if (!kept->is_agreed) { /* The team may have grown. */
        free(kept->holders);
        kept->holders = calloc(roll.count, sizeof *kept->holders);
    }
    roll.answers = calloc(roll.count, sizeof *roll.answers);
    roll.group = calloc(roll.count, sizeof *roll.group);
    enum roll_outcome outcome = ROLL_AGAIN;
    if (kept->holders && roll.answers && roll.group) {
        const struct kept_place *place = kept->place;
        roll.answers[roll.rank] = (struct roll_answer){.wish = wish,
                                                       .bytes = (int64_t)bytes,
                                                       .round = place->round,
                                                       .step = place->step,
                                                       .is_finished = place->is_finished,
                                                       .lineup = place->lineup,
                                                       .result_lineup = place->result_lineup,
                                                       .result_bytes = place->result_bytes,
                                                       .meeting_round = place->meeting_round,
                                                       .has_shards = kept_has_shards(ow),
                                                       .pause = worker_checkpoint_pause(ow)};
        if (wish == WISH_TOTAL)
            roll.answers[roll.rank].holding = pieces_holding(ow, bytes);
        if (sums_collect(ow, roll.answers, roll.count * sizeof *roll.answers, wish == WISH_STATE))
            outcome = act(ow, &roll);
    } else {
        refuse_for_memory(ow);
    }
    free(roll.answers);
    free(roll.group);
    return outcome;
}
