/* rounds.c - onward_keep, onward_total and onward_once. These calls outlast a change of the lineup,
 * so that the program never has to go back. */
#include "runtime/rounds.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/element.h"
#include "base/message.h"
#include "runtime/controller/epoch.h"
#include "runtime/member/marks.h"
#include "runtime/state/refusals.h"
#include "runtime/worker/roll_call.h"
#include "runtime/worker/worker.h"

/* Returns ONWARD_STEP if the program that made the call is still there, and has a role. A relay
 * may get another program while it waits. */
static int await_role(struct onward *ow, int32_t program)
{
    bool has_role = ow->role.rank >= 0 && !transport_loss_seen(ow->transport) &&
                    !has_given_up(ow) && !ow->end.is_known;
    int verdict = has_role ? ONWARD_STEP : next_await_role(ow);
    if (verdict == ONWARD_STEP && ow->occupant.pid != program)
        return error_set(&ow->error, ONWARD_ERR_LOST, "the program was lost");
    return verdict;
}

/* Returns ONWARD_STEP when all holders are ready for this round, and ONWARD_OK if the round has
 * ended meanwhile with the result of another worker. */
static int reach_round(struct onward *ow, enum roll_wish wish, size_t bytes)
{
    struct kept *kept = ow->kept;
    int64_t round = kept->place->round;
    int32_t program = ow->occupant.pid;
    mark_place(ow, BEAT_INSIDE);
    for (;;) {
        int verdict = await_role(ow, program);
        if (verdict == ONWARD_DONE)
            return error_set(&ow->error, ONWARD_ERR_LOST, "the task ended without this %s",
                             message_text(MESSAGE_WORKER_NOUN));
        if (verdict < 0)
            return verdict;
        if (wish == WISH_TOTAL && kept->is_agreed && !kept->has_newcomers)
            return ONWARD_STEP;
        enum roll_outcome outcome = roll_call(ow, wish, bytes);
        if (kept->place->round == 0)
            return error_set(&ow->error, ONWARD_ERR_LOST, "the program is too far behind");
        if (kept->place->round > round)
            return ONWARD_OK;
        if (outcome == ROLL_AGREED && (wish != WISH_ONCE || kept->holder_index == 0))
            return ONWARD_STEP;
    }
}

static void tell_role(const struct onward *ow, struct onward_role *role)
{
    *role = ow->role;
    role->step = ow->complete_step;
    if (!ow->kept->is_agreed)
        return;
    role->rank = (int)ow->kept->holder_index;
    role->size = (int)ow->kept->holder_count;
    if (ow->kept->has_newcomers)
        role->comm = MPI_COMM_NULL;
}

/* A newcomer that the task no longer needs stays for the last checkpoint, and gives the program
 * no step. */
int rounds_join(struct onward *ow, struct onward_role *role)
{
    struct kept *kept = ow->kept;
    int32_t program = ow->occupant.pid;
    mark_place(ow, BEAT_INSIDE);
    while (kept->place->round == 0) {
        pieces_begin(ow, false, 0); /* A relay may have partial sums of its former program. */
        int verdict = await_role(ow, program);
        if (verdict != ONWARD_STEP)
            return verdict;
        if (kept->arrival.origin.round > 0)
            roll_take_arrival(ow);
        else
            roll_call(ow, WISH_STATE, 0);
    }
    if (kept->place->is_finished && kept->arrival.is_stored && ow->role.rank == 0)
        onward_warn(ow, "the program had run to its end, and does nothing more; `onward resume "
                        "--from STEP' runs it again from an earlier checkpoint");
    int verdict = ONWARD_STEP;
    while (kept->place->is_finished && (verdict = onward_next(ow, role)) > 0)
        ;
    tell_role(ow, role);
    mark_place(ow, BEAT_STEP);
    return verdict;
}

int onward_keep(struct onward *ow, onward_save *save, void *context, struct onward_state *state)
{
    if (!save || !state)
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT, "onward_keep: an argument is NULL");
    *state = (struct onward_state){0};
    handle_end_setup();
    if (ow->dedicated)
        return onward_control(ow);
    int verdict = kept_create(ow, save, context);
    if (verdict == ONWARD_OK)
        verdict = rounds_join(ow, &state->role);
    if (verdict != ONWARD_STEP)
        return verdict;
    const struct kept_arrival *arrival = &ow->kept->arrival;
    *state =
        (struct onward_state){arrival->file.base, arrival->bytes, arrival->is_stored, state->role};
    return ONWARD_STEP;
}

static int check_kept(struct onward *ow, const char *call)
{
    if (ow->kept && ow->kept->place->round > 0 && !ow->kept->place->is_finished)
        return ONWARD_OK;
    return error_set(&ow->error, ONWARD_ERR_ORDER,
                     "%s: expected a call after onward_keep, and before onward_finish", call);
}

/* Returns ONWARD_STEP if the subtasks have to be computed again. */
static int end_sum(struct onward *ow, void *total, size_t bytes)
{
    int code = onward_sum_end(ow, total);
    ow->kept->is_summing = false;
    pieces_end(ow);
    if (code == ONWARD_OK)
        roll_end_round(ow, ow->kept->place->lineup, bytes);
    return code == ONWARD_ERR_LOST ? ONWARD_STEP : code;
}

/* Opens the sum, with what this worker has kept if the holders have a plan for that. */
static int begin_sum(struct onward *ow, enum onward_type type, size_t length, bool is_piecewise)
{
    size_t bytes = length * handle_type_bytes(type);
    bool keeps = pieces_have_plan(ow) && pieces_holding(ow, bytes).count > 0;
    ow->in_step = true;
    sums_start_round(ow, ow->kept->place->round);
    int code = sums_begin(ow, type, length, keeps);
    ow->kept->is_summing = code == ONWARD_OK;
    if (code != ONWARD_OK)
        return code;
    pieces_begin(ow, is_piecewise, bytes);
    pieces_go_on(ow);
    return ONWARD_STEP;
}

/* A piece that is not whole goes to onward_sum_end, which tells the loss or the mistake. */
static bool goes_on_with_piece(struct onward *ow)
{
    return ow->kept->is_summing && onward_ok(ow) && !sums_lack_subtasks(ow) && pieces_go_on(ow);
}

static int find_total(struct onward *ow, enum onward_type type, size_t length, bool is_piecewise,
                      struct onward_role *role, const void **total)
{
    struct kept *kept = ow->kept;
    int code = check_kept(ow, "onward_total");
    if (code != ONWARD_OK)
        return code;
    if (element_reals(type) == 0 || length > SIZE_MAX / 2 / ELEMENT_MOST_BYTES || !role || !total)
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT,
                         "onward_total: expected a floating-point type, and no NULL");
    size_t bytes = length * handle_type_bytes(type);
    void *result = kept->find_total(kept->total_context, bytes);
    if (!result)
        return error_set(&ow->error, ONWARD_ERR_MEMORY, "onward_total: no memory for %zu bytes",
                         bytes);
    *total = NULL;
    if (goes_on_with_piece(ow)) {
        tell_role(ow, role);
        return ONWARD_STEP;
    }
    code = kept->is_summing ? end_sum(ow, result, bytes) : ONWARD_STEP;
    if (code == ONWARD_STEP)
        code = reach_round(ow, WISH_TOTAL, bytes);
    if (code == ONWARD_STEP)
        code = begin_sum(ow, type, length, is_piecewise);
    if (code < 0)
        return code;
    *total = code == ONWARD_OK ? result : NULL;
    tell_role(ow, role);
    mark_place(ow, BEAT_STEP);
    return code;
}

int onward_total(struct onward *ow, enum onward_type type, size_t length, struct onward_role *role,
                 const void **total)
{
    return find_total(ow, type, length, false, role, total);
}

int onward_total_piecewise(struct onward *ow, enum onward_type type, size_t length,
                           struct onward_role *role, const void **total)
{
    return find_total(ow, type, length, true, role, total);
}

/* After a loss the others fetch the result in the roll call of this worker's next round. */
static void deliver(struct onward *ow, const void *result, size_t size)
{
    if (size > 0)
        memmove(ow->kept->place->result, result, size);
    roll_end_round(ow, KEPT_ANY_LINEUP, size);
    mark_place(ow, BEAT_INSIDE);
    if (ow->kept->is_agreed && !transport_loss_seen(ow->transport))
        roll_call(ow, WISH_DELIVER, 0);
}

int onward_once(struct onward *ow, const void **result, size_t *size)
{
    int code = check_kept(ow, "onward_once");
    if (code != ONWARD_OK)
        return code;
    bool has_turn = ow->kept->place->has_turn;
    if (!result || !size ||
        (has_turn && (*size > ONWARD_MAX_MESSAGE_BYTES || (*size > 0 && !*result))))
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT,
                         "onward_once: expected a result of at most %d bytes",
                         ONWARD_MAX_MESSAGE_BYTES);
    if (has_turn)
        deliver(ow, *result, *size);
    else if ((code = reach_round(ow, WISH_ONCE, 0)) < 0)
        return code;
    ow->kept->place->has_turn = code == ONWARD_STEP;
    *result = ow->kept->place->result;
    *size = code == ONWARD_OK ? (size_t)ow->kept->place->result_bytes : 0;
    mark_place(ow, BEAT_STEP);
    return code;
}

/* A step without a round gets an empty one, or the workers could drift apart. */
int rounds_end_step(struct onward *ow)
{
    struct kept_place *place = ow->kept->place;
    if (has_given_up(ow) || place->round == 0)
        return ONWARD_STEP;
    if (ow->kept->is_summing || place->has_turn) {
        onward_give_up(ow, ONWARD_ERR_ORDER,
                       "onward_next was called before onward_total or onward_once had ended");
        return ONWARD_STEP;
    }
    if (place->step_round == place->round && !place->is_finished) {
        int code = reach_round(ow, WISH_STEP_END, 0);
        if (code < 0)
            return code;
        if (code == ONWARD_STEP)
            roll_end_round(ow, KEPT_ANY_LINEUP, 0);
    }
    bool is_complete = place->step_round > 0 && place->step_round < place->round;
    place->step += is_complete;
    place->step_round = 0;
    ow->in_step = false;
    ow->complete_step = place->step;
    mark_complete_step(ow);
    roll_mark_holding(ow);
    if (is_complete)
        worker_note_complete(ow);
    else
        epoch_note_step(ow, clock_ns());
    return ONWARD_STEP;
}

/* Holders that are in the middle of a step need this worker there, so it goes on to meet them.
 * A worker at the end of the task has no further round, and waits for them here. */
bool rounds_meet(struct onward *ow)
{
    struct kept *kept = ow->kept;
    if (kept->place->is_finished)
        ending_finish_here(ow);
    while (!kept->is_agreed || kept->has_newcomers)
        if (roll_call(ow, WISH_NEXT, 0) != ROLL_AGREED)
            return ow->complete_step < ow->options.step_count && !has_given_up(ow) &&
                   !transport_loss_seen(ow->transport) && kept->place->round > 0;
    return true;
}

/* Holders that do not agree yet are in the middle of a step, and wait there for this worker. */
bool rounds_pause(struct onward *ow)
{
    struct kept *kept = ow->kept;
    if (!kept->is_agreed || kept->has_newcomers || final_work_has_begun(ow))
        return true;
    if (roll_call(ow, WISH_NEXT, 0) != ROLL_AGREED)
        return !transport_loss_seen(ow->transport) && !has_given_up(ow);
    if (kept->verdict.saves)
        worker_checkpoint_together(ow);
    return !kept->verdict.saves && !kept->verdict.holds;
}

void rounds_begin_step(struct onward *ow, struct onward_role *role)
{
    ow->kept->place->step_round = ow->kept->place->round;
    kept_drop_arrival(ow);
    tell_role(ow, role);
}

/* The report of this member in the change makes the controller end the incarnation. */
int rounds_go_back(struct onward *ow, const char *text)
{
    char line[WARNING_BYTES];
    snprintf(line, sizeof line, "the task goes back, since %.220s", text);
    refusals_note_return(ow, line);
    transport_interrupt(ow->transport);
    return next_await_role(ow);
}

void onward_go_back(struct onward *ow, const char *text)
{
    rounds_go_back(ow, text ? text : "the program has lost its state");
    int status = onward_exit_code(onward_close(ow));
    fflush(NULL);
    _exit(status);
}
