/* speed.c - see speed.h. */
#include "runtime/worker/speed.h"

#include "runtime/state/kept.h"
#include "runtime/state/shards.h"
#include "runtime/verify/verify.h"
#include "runtime/worker/worker.h"

static bool adapts(const struct onward *ow)
{
    return ow->options.adapts == ONWARD_ADAPTS_YES ||
           (ow->options.adapts == ONWARD_ADAPTS_IF_KEPT && ow->kept);
}

bool speed_allows_deals(const struct onward *ow)
{
    return adapts(ow) && !shards_any(ow) && !kept_has_shards(ow) && ow->role.size > 1 &&
           ow->role.size <= DEAL_MAX_WORKERS;
}

/* Workers with kept shards compute in lockstep, so their times do not show which one is slow. */
static uint32_t allowed_remedies(const struct onward *ow)
{
    if (kept_has_shards(ow))
        return REMEDY_NONE;
    bool deals = speed_allows_deals(ow) && ow->worker->speed.has_summed;
    bool removes = adapts(ow) && transport_can_change(ow->transport);
    return REMEDY_NAME | (deals ? REMEDY_DEAL : 0) | (removes ? REMEDY_REMOVE : 0);
}

/* A step without a sum says nothing about the time of a subtask. */
void speed_note_step(struct onward *ow, int64_t now_ns)
{
    struct speed *speed = &ow->worker->speed;
    struct stopwatch *watch = &ow->marks.stopwatch;
    speed->has_summed |= watch->subtask_ns > 0;
    speed->sample.remedies = allowed_remedies(ow);
    bool lacks_sum = (speed->sample.remedies & REMEDY_DEAL) && watch->subtask_ns == 0;
    if (speed->is_warm && !lacks_sum && !verify_is_in_trial(ow)) {
        speed->sample.step_count++;
        speed->sample.wall_ns += now_ns - speed->step_end_ns;
        speed->sample.subtask_ns += watch->subtask_ns;
        speed->sample.rest_ns += watch->rest_ns;
    }
    speed->is_warm = !ow->kept || !ow->kept->has_newcomers;
    speed->step_end_ns = now_ns;
    watch->subtask_ns = watch->rest_ns = 0;
}

struct pace_sample speed_take_sample(struct onward *ow)
{
    struct pace_sample sample = ow->worker->speed.sample;
    ow->worker->speed.sample = (struct pace_sample){.deal = sample.deal};
    return sample;
}

void speed_begin_deal(struct onward *ow, uint32_t deal)
{
    ow->worker->speed.sample = (struct pace_sample){.deal = deal};
    ow->worker->speed.is_warm = false;
}
