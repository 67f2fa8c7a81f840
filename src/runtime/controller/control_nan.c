/* control_nan.c - see control_nan.h. */
#include "runtime/controller/control_nan.h"

#include <string.h>

#include "runtime/controller/control.h"

static struct nan_record get_record(struct onward *ow)
{
    struct control_nan *nan = &ow->control->nan;
    if (!nan->is_loaded)
        nan->record = nan_record_load(ow->run.path);
    nan->is_loaded = true;
    return nan->record;
}

/* A full disk has its own warning, and this controller still knows the record. */
static void set_record(struct onward *ow, struct nan_record record)
{
    if (memcmp(&record, &ow->control->nan.record, sizeof record) != 0 && !control_is_fenced(ow))
        (void)nan_record_save(ow->run.path, &record, NULL);
    ow->control->nan.record = record;
}

void control_take_nan(struct onward *ow, const struct message *message)
{
    struct nan_record record = get_record(ow);
    if (record.first_step == 0)
        record.first_step = message->step;
    if (message->step <= record.first_step)
        record.ignored |= message->nan_arrays;
    if (ow->control->opened.step < record.step && message->code == NAN_FIRST_LOOK &&
        message->step < record.step)
        record.step = 0; /* The task has gone back. */
    bool has_nan = (message->nan_arrays & ~record.ignored) != 0;
    if (has_nan && record.step == 0)
        control_warn(ow,
                     "NaN in %.80s after step %lld. The last finite checkpoint stays: `onward ckpt "
                     "ls %s' shows it, and `onward resume --from STEP' goes back to it",
                     message->text, (long long)message->step, ow->options.task);
    if (has_nan && (record.step == 0 || message->step < record.step))
        record.step = message->step;
    set_record(ow, record);
}

void control_note_shard_look(struct onward *ow, const struct message *message)
{
    if (!message->is_looked_at || (message->nan_arrays & ~get_record(ow).ignored) != 0)
        ow->control->nan.doubted_attempt = message->attempt;
}

void control_settle_nan(struct onward *ow)
{
    const struct attempt *attempt = &ow->control->attempt;
    struct nan_record record = get_record(ow);
    if (ow->control->nan.doubted_attempt != attempt->number && attempt->step > record.step)
        record.step = 0;
    set_record(ow, record);
}

int64_t control_nan_step(struct onward *ow)
{
    return get_record(ow).step;
}
