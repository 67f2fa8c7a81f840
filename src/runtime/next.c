/* next.c - onward_next: ends a step, goes through a change of the lineup, waits where there is
 * nothing to do, and begins the next step. */
#include "runtime/change.h"
#include "runtime/controller/control.h"
#include "runtime/member/deferred_signals.h"
#include "runtime/member/fault.h"
#include "runtime/member/marks.h"
#include "runtime/member/opened_files.h"
#include "runtime/rounds.h"
#include "runtime/state/copies.h"
#include "runtime/state/refusals.h"
#include "runtime/state/state.h"
#include "runtime/verify/verify.h"
#include "runtime/worker/worker.h"

/* Pauses between polls. SPARE_NS keeps a spare below 1 % of a core. END_NS is for a worker, which
 * never waits long. */
enum { SPARE_NS = 10000000, END_NS = 1000000 };

/* Ends the running step, if any. Commits its state unless a member was lost, the program gave up,
 * or a sum is unfinished. A service counts its steps itself. */
static void end_step(struct onward *ow)
{
    if (!ow->in_step)
        return;
    ow->in_step = false;
    mark_subtask(ow, TRACE_NO_SUBTASK);
    if (ow->options.service || has_given_up(ow) || transport_loss_seen(ow->transport))
        return; /* the state of complete_step survives, in the program's arrays or in a slot */
    if (!sums_are_whole(ow) || !sums_meet(ow) || !read_only_end_step(ow))
        return;
    if (!turns_hold(ow))
        return;
    ow->complete_step++;
    mark_complete_step(ow);
    slots_commit(ow);
    delay_note_arrays(ow, true);
    worker_note_complete(ow);
}

static int begin_step(struct onward *ow, struct onward_role *role)
{
    ow->role.step = ow->complete_step;
    deal_begin_step(ow);
    *role = ow->role;
    if (ow->kept)
        rounds_begin_step(ow, role);
    ow->role.changed = false;
    ow->in_step = true;
    delay_note_arrays(ow, false);
    sums_start(ow);
    mark_step(ow, ow->role.step);
    deferred_signals_begin_step();
    fault_at_step(ow);
    return ONWARD_STEP;
}

static bool has_role(struct onward *ow)
{
    return ow->role.rank >= 0 && !has_given_up(ow) && !refusals_end_task(ow);
}

static int decide_role(struct onward *ow, struct onward_role *role)
{
    (void)role;
    return has_role(ow) && !transport_loss_seen(ow->transport) ? ONWARD_STEP : ONWARD_DONE;
}

/* Returns the verdict for onward_next. ONWARD_DONE here means: wait and ask again. */
static int decide(struct onward *ow, struct onward_role *role)
{
    if (ow->kept && kept_step(ow) < 0 && !has_given_up(ow))
        return error_set(&ow->error, ONWARD_ERR_LOST, "the program was lost");
    if (!has_role(ow) || (ow->kept && !rounds_meet(ow)))
        return ONWARD_DONE;
    if (own_state_is_wanted(ow, worker_checkpoint_is_due(ow)))
        return OWN_STATE_WANTED;
    bool is_doubted = verify_doubts_shards(ow);
    if (!is_doubted && (copies_step(ow) || transport_loss_seen(ow->transport) || copies_hold(ow)))
        return ONWARD_DONE;
    /* If this worker is also the controller, copies_hold() can start a change: test again. */
    if (transport_loss_seen(ow->transport))
        return ONWARD_DONE;
    if (deal_is_due(ow))
        verify_prepare_deal(ow);
    enum verify_way way = verify_between_steps(ow);
    if (way != VERIFY_GO || is_doubted) /* the judged shards are copied at the next call */
        return way == VERIFY_STEP ? begin_step(ow, role) : ONWARD_DONE;
    if (!verify_compare_replicas(ow))
        return ONWARD_DONE;
    nan_look_at_arrays(ow);
    worker_checkpoint(ow);
    if (kept_has_shards(ow) ? !rounds_pause(ow) : worker_holds(ow))
        return ONWARD_DONE;
    if (ow->complete_step < ow->options.step_count)
        return delay_allows_step(ow) ? begin_step(ow, role) : ONWARD_DONE;
    if (final_work_begin(ow)) {
        delay_note_arrays(ow, false);
        deal_apply(ow);
        *role = ow->role;
        role->step = ow->complete_step;
        ow->role.changed = false;
        return ow->options.wants_finish ? ONWARD_FINISH : ONWARD_DONE;
    }
    return ONWARD_DONE;
}

static int ended(struct onward *ow)
{
    return ow->end.code == ONWARD_OK ? ONWARD_DONE : ow->end.code;
}

static void wait_a_little(struct onward *ow)
{
    bool is_at_end = ow->role.rank >= 0 && ow->complete_step >= ow->options.step_count;
    if (is_at_end)
        worker_report_waiting(ow);
    if (is_at_end && !ow->options.service)
        sums_tell_end(ow);
    delay_end(ow);
    service_idle(ow);
    worker_sleep(ow, ow->role.rank >= 0 ? END_NS : SPARE_NS);
}

/* Goes through changes of the lineup and waits, until `decides` has a verdict or the task ends. */
static int await(struct onward *ow, struct onward_role *role,
                 int (*decides)(struct onward *, struct onward_role *))
{
    opened_files_note(ow);
    for (bool has_waited = false;; has_waited = true) {
        final_work_end(ow); /* in the loop, to retry a failed send */
        bool is_seated = seats_are_taken(&ow->seats);
        if (has_waited && is_seated)
            worker_poll(ow);
        else if (is_seated)
            worker_poll_after_step(ow);
        /* The task's end takes priority over a loss: a member that dies after the end changes
         * nothing. */
        if (!ow->end.is_known && (!is_seated || transport_loss_seen(ow->transport))) {
            delay_save_step(ow);
            int code = change_run(ow);
            if (code != ONWARD_OK && !ending_was_missed(ow))
                return code;
        }
        if (ow->end.is_known)
            return ended(ow);
        int verdict = decides(ow, role);
        if (verdict != ONWARD_DONE)
            return verdict;
        wait_a_little(ow);
    }
}

int next_await_role(struct onward *ow)
{
    mark_place(ow, BEAT_INSIDE);
    int verdict = ow->end.is_known ? ended(ow) : await(ow, NULL, decide_role);
    ending_note_error(ow, verdict < 0 && !ow->end.is_known);
    return verdict;
}

static int next(struct onward *ow, struct onward_role *role)
{
    if (ow->end.is_known)
        return ended(ow);
    if (ow->dedicated) {
        int code = onward_control(ow);
        *role = ow->role;
        return code;
    }
    if (!ow->kept)
        end_step(ow);
    int verdict = ow->kept ? rounds_end_step(ow) : ONWARD_STEP;
    return verdict == ONWARD_STEP ? await(ow, role, decide) : verdict;
}

int onward_finish(struct onward *ow)
{
    if (ow->kept ? kept_step(ow) < 0 : !ow->in_step || ow->options.service)
        return error_set(&ow->error, ONWARD_ERR_ORDER,
                         "onward_finish: expected a step of a task without a service");
    if (ow->kept) {
        ow->kept->place->is_finished = true;
        return ONWARD_OK;
    }
    if (transport_loss_seen(ow->transport))
        return ONWARD_OK; /* The program may have decided by the result of a failed call. */
    ow->in_step = false;
    sums_cancel(ow);
    state_follow_pointers(ow);
    slots_discard(ow);
    delay_note_arrays(ow, true);
    ending_finish_here(ow);
    return ONWARD_OK;
}

int onward_next(struct onward *ow, struct onward_role *role)
{
    handle_end_setup();
    mark_place(ow, BEAT_INSIDE);
    step_errors_end(ow);
    state_follow_pointers(ow);
    int verdict = next(ow, role);
    if (verdict > ONWARD_DONE) {
        mark_place(ow, verdict == ONWARD_FINISH ? BEAT_FINAL : BEAT_STEP);
        step_errors_begin(ow, role);
    }
    ending_note_error(ow, verdict < 0 && !ow->end.is_known);
    if (ow->end.is_known && ow->end.seen_ns == 0)
        ow->end.seen_ns = clock_ns();
    return verdict;
}

int onward_control(struct onward *ow)
{
    if (!ow->dedicated)
        return error_set(&ow->error, ONWARD_ERR_ORDER,
                         "onward_control was called on a worker; call onward_next");
    opened_files_note(ow);
    while (!ow->end.is_known) {
        if (!seats_are_taken(&ow->seats) || transport_loss_seen(ow->transport)) {
            int code = change_run(ow);
            if (code != ONWARD_OK)
                return code;
        }
        if (!ow->end.is_known)
            worker_poll(ow);
        if (!ow->end.is_known && !transport_loss_seen(ow->transport))
            worker_sleep(ow, control_pause_ns(ow));
    }
    return ow->end.code;
}
