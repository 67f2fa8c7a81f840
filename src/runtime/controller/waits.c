/* waits.c - see waits.h. */
#include "runtime/controller/waits.h"

#include <stdio.h>
#include <stdlib.h>

#include "runtime/controller/control.h"

enum { WAIT_TEXT_BYTES = 96 };

void control_forget_waits(struct onward *ow)
{
    free(ow->control->stand_still.waits);
    ow->control->stand_still.waits = NULL;
}

static struct deadlock *waits_of_epoch(struct onward *ow)
{
    struct stand_still *watch = &ow->control->stand_still;
    if (watch->waits && watch->epoch == ow->role.epoch)
        return watch->waits;
    control_forget_waits(ow);
    watch->epoch = ow->role.epoch;
    return watch->waits = deadlock_create(controller_worker_count(ow->control->core));
}

static void describe(const struct wait_point *point, char text[WAIT_TEXT_BYTES])
{
    if (point->place == WAIT_SUM)
        snprintf(text, WAIT_TEXT_BYTES, "a sum of %llu %s in %s %lld",
                 (unsigned long long)point->length,
                 point->type == ONWARD_DOUBLE ? "doubles" : "floats",
                 point->is_final ? "the final work after step" : "step", (long long)point->step);
    else if (point->place == WAIT_ROLL)
        snprintf(text, WAIT_TEXT_BYTES, "work done once, or the end of a step");
    else if (point->place == WAIT_STEP_END)
        snprintf(text, WAIT_TEXT_BYTES, "the end of step %lld without a sum",
                 (long long)point->step);
    else
        snprintf(text, WAIT_TEXT_BYTES, "the end of the task");
}

/* Ends a deadlocked task. A dedicated controller cannot revoke the team, in whose calls the workers
 * wait, so it tells them to begin the change themselves. Revoking the control communicator would
 * keep that message from reaching them. */
static void end_task(struct onward *ow, const char *text)
{
    if (!ow->dedicated) {
        control_end(ow, ONWARD_ERR_ORDER, text);
        return;
    }
    transport_call_off(ow->transport);
    control_end_in_change(ow, ONWARD_ERR_ORDER, text);
}

void control_take_wait(struct onward *ow, const struct message *message)
{
    char first[WAIT_TEXT_BYTES], second[WAIT_TEXT_BYTES], text[WARNING_BYTES];
    const struct core_member *member = controller_find(ow->control->core, message->member);
    struct deadlock *waits = waits_of_epoch(ow);
    struct deadlock_finding found;
    if (!waits || message->epoch != ow->role.epoch || control_ends(ow) || !member ||
        member->rank < 0 || !deadlock_take(waits, (uint32_t)member->rank, &message->wait, &found))
        return;
    describe(&found.points[0], first);
    describe(&found.points[1], second);
    snprintf(text, sizeof text,
             "worker %u waits in %.70s, worker %u in %.70s: every worker has to do the same sums",
             found.ranks[0], first, found.ranks[1], second);
    end_task(ow, text);
}

static const int64_t look_after_ns = 3000000000;
enum { LOOKS_BEFORE_END = 4 };

/* Warns that `rank` seems to wait on MPI_COMM_WORLD. Ends the task only after LOOKS_BEFORE_END
 * looks without progress, because a message proves no wait: a small reduction returns before the
 * root takes part. */
static void judge_world(struct onward *ow, struct stand_still *watch, int rank)
{
    char text[256];
    snprintf(text, sizeof text,
             "rank %d waits in step %lld for the controller in a call on MPI_COMM_WORLD, which "
             "the controller does not make: in a step, use the communicator of the role",
             rank, (long long)watch->step);
    if (++watch->looks == 1)
        control_warn(ow, "%s", text);
    watch->is_over = watch->looks == LOOKS_BEFORE_END;
    if (watch->is_over && watch->step < ow->options.step_count && !control_ends(ow) &&
        !transport_has_send_in_world())
        end_task(ow, text);
}

void control_look_at_world(struct onward *ow)
{
    struct stand_still *watch = &ow->control->stand_still;
    int64_t step = controller_current_step(ow->control->core), now_ns = clock_ns();
    if (watch->since_ns == 0 || step != watch->step || epoch_is_changing(ow)) {
        watch->is_over |= watch->looks > 0;
        watch->step = step;
        watch->since_ns = now_ns;
        return;
    }
    if (watch->is_over || !ow->dedicated || ow->options.service ||
        now_ns - watch->since_ns < look_after_ns)
        return;
    watch->since_ns = now_ns;
    int rank = transport_find_waiting_in_world();
    if (rank >= 0)
        judge_world(ow, watch, rank);
}
