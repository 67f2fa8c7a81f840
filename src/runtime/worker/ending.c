/* ending.c - see ending.h. */
#include "runtime/worker/ending.h"

#include <stdio.h>
#include <string.h>

#include "base/message.h"
#include "runtime/controller/control.h"
#include "runtime/member/fault.h"
#include "runtime/member/marks.h"
#include "runtime/state/refusals.h"
#include "runtime/worker/worker.h"

enum { LOOK_NS = 1000000 };

static const int64_t tell_pause_ns = 100000000;

void ending_set(struct onward *ow, int code, const char *text)
{
    if (ow->end.is_known)
        return;
    ow->end.is_known = true;
    ow->end.code = code;
    error_set(&ow->error, code, "%s", text);
}

void ending_set_stop(struct onward *ow, const struct opening *opening)
{
    ow->worker->ending.is_saved = opening->saved;
    ow->worker->ending.restarts = opening->end.restarts;
    ow->worker->ending.drops_program = opening->end.drops_programs;
    ending_set(ow, opening->end.code, opening->end.text);
}

bool ending_drops_program(const struct onward *ow)
{
    return ow->worker->ending.drops_program;
}

bool ending_has_state(const struct onward *ow, bool *restarts)
{
    *restarts = ow->worker->ending.restarts;
    return ow->end.is_known && (ow->end.code == ONWARD_OK || ow->worker->ending.is_saved);
}

void ending_note_error(struct onward *ow, bool in_error)
{
    ow->worker->ending.in_error = in_error;
}

void ending_forget_epoch(struct onward *ow)
{
    struct ending *ending = &ow->worker->ending;
    ending->final_is_ordered = ending->final_has_begun = ending->final_is_told = false;
    if (ow->kept)
        return;
    if (ending->gave_up)
        ending->give_up_code = ONWARD_OK;
    ending->gave_up = false;
}

static int code_of(const struct run_status *status)
{
    return strcmp(status->state, "complete") == 0  ? ONWARD_OK
           : strcmp(status->state, "stopped") == 0 ? ONWARD_ERR_STOPPED
                                                   : ONWARD_ERR_GAVE_UP;
}

/* Reads the task's outcome from the status, which the controller writes before it exits. */
bool ending_was_missed(struct onward *ow)
{
    char base[4096];
    struct rundir *rundir;
    struct run_status status;
    if (ow->role.epoch > 0 || !ow->spawned ||
        rundir_base(ow->options.directory, base, sizeof base, NULL) != ONWARD_OK ||
        rundir_open(base, ow->options.task, NULL, &rundir, NULL) != ONWARD_OK)
        return false;
    int code = rundir_read_status(rundir, &status, NULL);
    rundir_close(rundir);
    if (code != ONWARD_OK || status.incarnation != ow->run.incarnation ||
        strcmp(status.state, "running") == 0)
        return false;
    ending_set(ow, code_of(&status), status.text);
    return true;
}

bool ending_is_near(const struct onward *ow)
{
    return ow->end.is_known || (final_work_has_begun(ow) && ow->options.wants_finish);
}

/* Waits after the final work until the task ends or a member is lost. Joins no change, because the
 * program may already have freed its arrays. */
static void await_end(struct onward *ow)
{
    mark_place(ow, BEAT_INSIDE);
    while (!ow->end.is_known && !transport_loss_seen(ow->transport)) {
        final_work_end(ow);
        worker_poll(ow);
        worker_sleep(ow, LOOK_NS);
    }
}

/* Records that the program left before its first onward_next. This member's report in the first
 * change then makes the controller end the task. */
static void leave_before_start(struct onward *ow, const char *call)
{
    char text[WARNING_BYTES];
    snprintf(text, sizeof text, "rank %d of %d (host %s) called %s before its first onward_next",
             transport_rank(ow->transport), transport_size(ow->transport), ow->host, call);
    refusals_note_end(ow, text);
    if (seats_are_taken(&ow->seats)) /* the members wait for programs, outside of a change */
        transport_interrupt(ow->transport);
}

static void leave_step(struct onward *ow, const char *call)
{
    char text[WARNING_BYTES];
    snprintf(text, sizeof text,
             "%s %d of %d called %s in step %lld, before onward_next said that the task is over",
             message_text(MESSAGE_WORKER_NOUN), ow->role.rank, ow->role.size, call,
             (long long)ow->complete_step);
    onward_give_up(ow, ONWARD_ERR_ORDER, text);
}

void ending_leave_early(struct onward *ow, const char *call)
{
    struct onward_role role;
    if (ow->end.is_known || ow->worker->ending.in_error || ow->options.service ||
        (ow->role.epoch == 0 && ow->spawned) || !transport_can_change(ow->transport))
        return;
    if (ow->role.epoch > 0 && ending_is_near(ow)) {
        await_end(ow);
        return;
    }
    if (ow->role.epoch > 0)
        leave_step(ow, call);
    else
        leave_before_start(ow, call);
    onward_next(ow, &role);
}

void ending_finish_here(struct onward *ow)
{
    ow->options.step_count = ow->complete_step;
}

/* Holders of a kept state repeat no step, and tell newcomers of the end themselves. */
void ending_opened(struct onward *ow, const struct opening *opening)
{
    if (!ow->kept && opening->end.follows)
        ow->options.step_count = opening->step;
    else if (!ow->kept || ow->complete_step != ow->options.step_count)
        ow->options.step_count = ow->end.step_limit;
}

void final_work_order(struct onward *ow)
{
    ow->worker->ending.final_is_ordered = true;
}

bool final_work_is_ordered(const struct onward *ow)
{
    return ow->worker->ending.final_is_ordered;
}

bool final_work_has_begun(const struct onward *ow)
{
    return ow->worker->ending.final_has_begun;
}

bool final_work_is_told(const struct onward *ow)
{
    return ow->worker->ending.final_is_told;
}

void final_work_end(struct onward *ow)
{
    struct ending *ending = &ow->worker->ending;
    if (!ending->final_has_begun || ending->final_is_told || has_given_up(ow) ||
        transport_loss_seen(ow->transport) || !sums_are_whole(ow))
        return;
    struct message done = {.kind = MESSAGE_FINAL_DONE, .step = ow->complete_step};
    worker_add_metrics(ow, &done); /* the final work may have reported metrics */
    ending->final_is_told = worker_send(ow, &done);
    mark_subtask(ow, TRACE_NO_SUBTASK);
}

bool final_work_begin(struct onward *ow)
{
    struct ending *ending = &ow->worker->ending;
    if (!ending->final_is_ordered || ending->final_has_begun)
        return false;
    ending->final_has_begun = true;
    sums_start(ow);
    mark_step(ow, ow->complete_step);
    /* Mark a subtask too, so that repeated deaths in the final work can be located. */
    mark_subtask(ow, ow->role.first);
    fault_at_phase(ow, INJECT_PHASE_FINISH);
    if (!ow->options.wants_finish)
        final_work_end(ow);
    return true;
}

bool has_given_up(const struct onward *ow)
{
    return ow->worker->ending.gave_up;
}

void ending_tell_give_up(struct onward *ow, int64_t now_ns)
{
    struct ending *ending = &ow->worker->ending;
    struct message message = {
        .kind = MESSAGE_GIVE_UP, .code = ending->give_up_code, .step = ow->complete_step};
    if (ending->give_up_code == ONWARD_OK || now_ns < ending->give_up_ns)
        return;
    memcpy(message.text, ending->give_up_text, sizeof message.text);
    worker_send(ow, &message);
    ending->give_up_ns = clock_ns() + tell_pause_ns;
}

void onward_give_up(struct onward *ow, int code, const char *text)
{
    struct ending *ending = &ow->worker->ending;
    ending->gave_up = !ow->options.service;
    if (ow->control && !ow->end.is_known && !control_ends(ow))
        control_end(ow, code, text);
    if (ow->control || ow->end.is_known)
        return;
    ending->give_up_code = code;
    snprintf(ending->give_up_text, sizeof ending->give_up_text, "%s", text);
    ending_tell_give_up(ow, INT64_MAX);
}

/* The controller may be a worker that waits for this one, so a change has to carry the text. */
void onward_fail(struct onward *ow, const char *text)
{
    if (!transport_can_change(ow->transport)) {
        onward_give_up(ow, ONWARD_ERR_GAVE_UP, text);
        return;
    }
    refusals_note_end(ow, text);
    transport_interrupt(ow->transport);
}
