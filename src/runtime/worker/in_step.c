/* in_step.c - what a program tells and asks the library in the middle of its work. */
#include "runtime/controller/control.h"
#include "runtime/member/fault.h"
#include "runtime/member/marks.h"
#include "runtime/worker/worker.h"

enum { MAX_BUSY_S = 30 * 24 * 3600 };

static bool look_for_news(struct onward *ow)
{
    worker_poll(ow);
    fault_at_progress(ow);
    if (ow->end.is_known || transport_loss_seen(ow->transport))
        return false;
    worker_note_step(ow);
    return ow->complete_step < ow->options.step_count;
}

bool onward_poll(struct onward *ow)
{
    mark_place(ow, ow->in_step ? BEAT_STEP : BEAT_FINAL);
    return look_for_news(ow);
}

bool onward_waiting(struct onward *ow)
{
    mark_still_waiting(ow);
    return look_for_news(ow);
}

void onward_mark_wait(struct onward *ow, bool waits)
{
    stopwatch_run(&ow->marks.stopwatch, !waits && ow->in_step);
}

int onward_busy(struct onward *ow, double seconds)
{
    if (!(seconds >= 0 && seconds <= MAX_BUSY_S))
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT,
                         "onward_busy: expected 0 to %d seconds, got %g", MAX_BUSY_S, seconds);
    mark_busy(ow, clock_ns() + (int64_t)(seconds * 1e9));
    return ONWARD_OK;
}

int onward_share(struct onward *ow, void *bytes, size_t size)
{
    if (!bytes || size > ONWARD_MAX_MESSAGE_BYTES)
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT, "onward_share: expected at most %d bytes",
                         ONWARD_MAX_MESSAGE_BYTES);
    if (!ow->in_step || ow->options.service)
        return error_set(&ow->error, ONWARD_ERR_ORDER,
                         "onward_share: expected a step of a task without a service");
    mark_place(ow, BEAT_INSIDE);
    if (transport_loss_seen(ow->transport) ||
        transport_share(ow->transport, bytes, size) != ONWARD_OK)
        transport_note_loss(ow->transport);
    mark_place(ow, BEAT_STEP);
    return transport_loss_seen(ow->transport)
               ? error_set(&ow->error, ONWARD_ERR_LOST, "onward_share: %s",
                           onward_error_message(ONWARD_ERR_LOST))
               : ONWARD_OK;
}

int onward_discard(struct onward *ow)
{
    if (!ow->in_step || ow->options.service)
        return error_set(
            &ow->error, ONWARD_ERR_ORDER,
            "onward_discard: expected a call between onward_next and the next one, in a "
            "task without a service");
    if (!transport_can_change(ow->transport))
        return error_set(&ow->error, ONWARD_ERR_NO_FAULT_TOLERANCE, "onward_discard: %s",
                         onward_error_message(ONWARD_ERR_NO_FAULT_TOLERANCE));
    transport_interrupt(ow->transport);
    return ONWARD_OK;
}

bool onward_ok(const struct onward *ow)
{
    return !transport_loss_seen(ow->transport);
}
