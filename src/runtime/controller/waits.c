/* waits.c - see waits.h. */
#include "runtime/controller/waits.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "runtime/controller/control.h"

enum { ENOUGH_ROUNDS = 2, WAIT_TEXT_BYTES = 96 };

struct wait {
    struct wait_point point;
    uint32_t rounds; /* consecutive reports of this point while no worker reported a new one */
    uint64_t news;   /* value of waits.news when rounds was last counted */
};

struct waits {
    int64_t epoch;
    uint32_t count;
    uint64_t news;    /* counts the reports of a changed wait point */
    uint32_t settled; /* workers that reached ENOUGH_ROUNDS since news last grew */
    struct wait of[]; /* by rank */
};

uint64_t waits_number(const struct wait_point *point)
{
    uint64_t number = (uint64_t)point->step;
    const uint64_t parts[] = {point->place, point->sum, point->is_final, point->type,
                              point->length};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        number = (number ^ parts[i]) * 0x9e3779b97f4a7c15u + (number >> 29);
    return number;
}

void control_forget_waits(struct onward *ow)
{
    free(ow->control->stand_still.waits);
    ow->control->stand_still.waits = NULL;
}

static struct waits *waits_of_epoch(struct onward *ow)
{
    struct waits *waits = ow->control->stand_still.waits;
    uint32_t count = controller_worker_count(ow->control->core);
    if (waits && waits->epoch == ow->role.epoch)
        return waits;
    control_forget_waits(ow);
    waits = calloc(1, sizeof *waits + count * sizeof *waits->of);
    if (waits)
        *waits = (struct waits){.epoch = ow->role.epoch, .count = count};
    ow->control->stand_still.waits = waits;
    return waits;
}

/* Orders wait points by the program's progress: a sum comes before the end of its step. */
static int compare(const struct wait_point *a, const struct wait_point *b)
{
    if (a->step != b->step)
        return a->step < b->step ? -1 : 1;
    if (a->place != b->place)
        return a->place < b->place ? -1 : 1;
    return a->sum < b->sum ? -1 : a->sum > b->sum;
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

static void end_if_they_differ(struct onward *ow, const struct waits *waits)
{
    uint32_t behind = 0, ahead = 0;
    char first[WAIT_TEXT_BYTES], second[WAIT_TEXT_BYTES], text[WARNING_BYTES];
    for (uint32_t i = 1; i < waits->count; i++) {
        behind = compare(&waits->of[i].point, &waits->of[behind].point) < 0 ? i : behind;
        ahead = compare(&waits->of[i].point, &waits->of[ahead].point) > 0 ? i : ahead;
    }
    /* Workers in the same sum may still differ in its length or type. */
    for (uint32_t i = 0; i < waits->count && behind == ahead; i++)
        if (waits_number(&waits->of[i].point) != waits_number(&waits->of[ahead].point))
            behind = i;
    if (behind == ahead)
        return;
    describe(&waits->of[behind].point, first);
    describe(&waits->of[ahead].point, second);
    snprintf(text, sizeof text,
             "worker %u waits in %.70s, worker %u in %.70s: every worker has to do the same sums",
             behind, first, ahead, second);
    end_task(ow, text);
}

void control_take_wait(struct onward *ow, const struct message *message)
{
    const struct core_member *member = controller_find(ow->control->core, message->member);
    struct waits *waits = waits_of_epoch(ow);
    if (!waits || message->epoch != waits->epoch || control_ends(ow) || !member ||
        member->rank < 0 || (uint32_t)member->rank >= waits->count)
        return;
    struct wait *wait = &waits->of[member->rank];
    if (memcmp(&wait->point, &message->wait, sizeof wait->point) != 0) {
        waits->news++;
        waits->settled = 0;
        wait->point = message->wait;
    }
    wait->rounds = wait->news == waits->news ? wait->rounds + 1 : 1;
    wait->news = waits->news;
    if (wait->rounds == ENOUGH_ROUNDS && ++waits->settled == waits->count)
        end_if_they_differ(ow, waits);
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
