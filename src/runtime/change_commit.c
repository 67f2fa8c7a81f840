/* change_commit.c - puts an opening into effect, once all members have agreed to it. */
#include <stdlib.h>
#include <string.h>

#include "runtime/change_pass.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "runtime/verify/verify.h"
#include "runtime/worker/leave.h"
#include "runtime/worker/roll_call.h"
#include "runtime/worker/worker.h"

static void take_role(struct onward *ow, const struct pass *pass)
{
    const struct opening *opening = &pass->opening;
    struct lineup_range range = {0, 0};
    bool has_role = pass->lineup_rank >= 0;
    if (has_role)
        range = lineup_split(ow->options.subtask_count, opening->size, (uint32_t)pass->lineup_rank);
    ow->role = (struct onward_role){.comm = transport_team(ow->transport),
                                    .rank = pass->lineup_rank,
                                    .size = (int)opening->size,
                                    .first = range.first,
                                    .count = range.count,
                                    .step = opening->step,
                                    .epoch = opening->epoch,
                                    .changed = true};
    if (has_role || (opening->move_state && opening->move_to_all && !ow->dedicated)) {
        ow->complete_step = opening->step;
        slots_commit(ow);
        shards_commit(ow);
    }
    if (ow->kept)
        roll_opened(ow);
    ending_opened(ow, opening);
    marks_open_trace(ow);
    held_forget(ow);
    if (has_role)
        slots_remove_older(ow, opening->saved);
}

/* Any member may become the controller, which hands the record to the processes that it spawns. */
static void share_setup_record(const struct onward *ow)
{
    if (setup_record_file() >= 0 && ow->role.epoch > 0)
        return;
    for (uint32_t i = 0; i < ow->seats.count; i++) {
        const struct seat *seat = &ow->seats.list[i];
        if (seat->origin.record_file >= 0 && !strcmp(seat->host, ow->host) &&
            (seat->member == ow->member ||
             setup_share_record((pid_t)seat->pid, seat->origin.record_file)))
            return;
    }
}

/* Adopts the communicators and the seats of the pass. Returns the old seats, which the caller
 * frees. They count as empty until the first epoch. */
static struct seats take_seats(struct onward *ow, struct pass *pass)
{
    struct seats before = ow->seats;
    ow->member = pass->seats.list[pass->rank].member;
    ow->occupant.is_seated = ow->occupant.pid > 0;
    ow->occupant.departure = (struct departure){0};
    free(ow->heritage.core);
    free(ow->heritage.hosts);
    ow->seats = pass->seats;
    ow->heritage = pass->heritage;
    pass->seats = (struct seats){0};
    pass->heritage = (struct heritage){0};
    transport_adopt(ow->transport);
    share_setup_record(ow);
    bool first = ow->role.epoch == 0;
    if (first)
        before.count = 0;
    if (first && transport_has_fault_tolerance(ow->transport))
        leave_guard(ow);
    epoch_end_change(ow);
    worker_forget_epoch(ow); /* the old epoch's orders are invalid in the new one */
    return before;
}

void change_commit(struct onward *ow, struct pass *pass)
{
    epoch_remember(ow, &pass->opening, &pass->seats); /* needs the old role and seats */
    struct seats before = take_seats(ow, pass);
    take_role(ow, pass);
    if (pass->opening.holds && ow->role.rank >= 0)
        worker_checkpoint_hold(ow);
    copies_opened(ow, &pass->opening.copy, pass->opening.steps_lost, before.count == 0);
    delay_opened(ow);
    verify_opened(ow);
    if (pass->change->has_overwritten)
        verify_want_comparison(ow);
    sums_opened(ow);
    worker_checkpoint_give_up(ow);
    mark_place(ow, BEAT_INSIDE);
    ow->spawned = false;
    epoch_note_step(ow, clock_ns());
    if (ow->control)
        control_opened(ow, &before);
    service_changed(ow);
    free(before.list);
    worker_begin_epoch(ow);
}

void change_commit_wait(struct onward *ow, struct pass *pass)
{
    epoch_note_wait(ow);
    struct seats before = take_seats(ow, pass);
    ow->role.comm = MPI_COMM_NULL;
    ow->role.rank = -1;
    worker_checkpoint_give_up(ow);
    mark_place(ow, BEAT_INSIDE);
    if (ow->control)
        control_waits(ow, &before);
    free(before.list);
}
