/* delay.c - see delay.h. */
#include "runtime/worker/delay.h"

#include "runtime/state/copies.h"
#include "runtime/state/own_state.h"
#include "runtime/state/shards.h"
#include "runtime/verify/verify.h"
#include "runtime/worker/worker.h"

/* The workers meet about every MEETING_NS. Members without a role wait in the change meanwhile, so
 * a delay may take only 1 / LIMIT_DIVISOR of the change's limit. */
enum { MEETING_NS = 100000000, MOST_STEPS = 4096, LIMIT_DIVISOR = 4 };

void delay_opened(struct onward *ow)
{
    bool is_on = ow->role.rank >= 0 && shards_any(ow) && !own_state_is_used(ow) &&
                 !ow->occupant.is_relay && transport_has_fault_tolerance(ow->transport);
    ow->worker->delay = (struct delay){.is_on = is_on,
                                       .next_step = ow->complete_step + 1,
                                       .asked_step = ow->complete_step,
                                       .asked_ns = clock_ns()};
    transport_allow_delay(ow->transport,
                          is_on ? duration_ns(ow->options.reform_limit_s / LIMIT_DIVISOR) : 0);
}

void delay_note_arrays(struct onward *ow, bool are_complete)
{
    ow->worker->delay.is_complete = are_complete;
}

/* The distance at most doubles, because a few quick steps say little about the next ones. */
static int64_t steps_to_meeting(const struct onward *ow, int64_t now_ns)
{
    const struct delay *delay = &ow->worker->delay;
    int64_t done = ow->complete_step - delay->asked_step;
    int64_t steps = done * MEETING_NS / (now_ns - delay->asked_ns + 1);
    steps = steps < 2 * done ? steps : 2 * done;
    return steps < 1 ? 1 : steps < MOST_STEPS ? steps : MOST_STEPS;
}

bool delay_allows_step(struct onward *ow)
{
    struct delay *delay = &ow->worker->delay;
    if (!delay->is_on || ow->complete_step < delay->next_step)
        return true;
    int64_t now_ns = clock_ns();
    int64_t values[] = {transport_is_delayed(ow->transport), -steps_to_meeting(ow, now_ns)};
    if (transport_max(ow->transport, values, 2) != ONWARD_OK || values[0]) {
        transport_note_loss(ow->transport);
        return false;
    }
    delay->next_step = ow->complete_step - values[1];
    delay->asked_step = ow->complete_step;
    delay->asked_ns = now_ns;
    return true;
}

void delay_end(struct onward *ow)
{
    if (transport_is_delayed(ow->transport))
        transport_note_loss(ow->transport);
}

void delay_save_step(struct onward *ow)
{
    struct delay *delay = &ow->worker->delay;
    if (delay->is_on && delay->is_complete && !verify_is_in_trial(ow) &&
        !verify_doubts_shards(ow) && !transport_has_lost_worker(ow->transport))
        copies_write_extra(ow);
    delay->is_on = false;
    transport_allow_delay(ow->transport, 0);
}
