/* nan_look.c - see nan_look.h. */
#include "runtime/worker/nan_look.h"

#include <stdio.h>
#include <string.h>

#include "base/nan.h"
#include "runtime/state/own_state.h"
#include "runtime/worker/worker.h"

void nan_look_note(struct onward *ow, int64_t step, uint64_t arrays, const char *name)
{
    struct nan_look *look = &ow->worker->nan;
    struct message message = {.kind = MESSAGE_NAN,
                              .step = step,
                              .nan_arrays = arrays,
                              .code = look->is_told ? 0 : NAN_FIRST_LOOK};
    if (step <= 0)
        return;
    snprintf(message.text, sizeof message.text, "%s", name);
    /* A checkpoint's look ends late, and may find the same NaN at an earlier step. */
    if (!look->is_told || arrays != look->arrays || (arrays != 0 && step < look->step))
        look->is_told = worker_send(ow, &message);
    look->step = step;
    look->arrays = arrays;
}

static bool has_arrays(const struct onward *ow)
{
    return !ow->kept && !own_state_is_used(ow) && ow->array_count > 0;
}

static void note_arrays(struct onward *ow, int64_t step, uint64_t arrays)
{
    char name[CHECKPOINT_NAME_BYTES + 16] = "";
    uint64_t added = arrays & ~ow->worker->nan.arrays;
    for (uint32_t i = ow->array_count; i-- > 0;)
        if (nan_bit(i) & (added ? added : arrays))
            snprintf(name, sizeof name, "array %s", ow->arrays[i].name);
    nan_look_note(ow, step, arrays, name);
}

void nan_look_at_arrays(struct onward *ow)
{
    struct nan_look *look = &ow->worker->nan;
    int64_t step = ow->complete_step;
    if (step < look->next_step || !has_arrays(ow))
        return;
    look->first_step = look->next_step == 0 ? step : look->first_step;
    look->next_step = step + (step > look->first_step ? step - look->first_step : 1);
    if (step > 0)
        note_arrays(ow, step,
                    checkpoint_find_nan(ow->arrays, ow->array_count, (uint32_t)ow->role.rank,
                                        (uint32_t)ow->role.size));
}

/* A program that keeps its state itself has looked, and says so by a metric. */
void nan_look_begin_shard(struct onward *ow, struct message *message)
{
    const struct nan_look *look = &ow->worker->nan;
    for (uint32_t i = 0; ow->kept && i < message->metric_count; i++)
        if (!strcmp(message->metrics[i].name, CHECKPOINT_NOT_FINITE))
            nan_look_note(ow, message->step, message->metrics[i].value != 0, "the state");
    message->is_looked_at = look->step == message->step || (ow->kept && ow->role.rank > 0);
    message->nan_arrays = look->step == message->step ? look->arrays : 0;
}

void nan_look_end_shard(struct onward *ow, struct message *message)
{
    if (!has_arrays(ow))
        return;
    message->is_looked_at = true;
    message->nan_arrays = message->shard.nan_arrays;
    note_arrays(ow, message->step, message->nan_arrays);
}
