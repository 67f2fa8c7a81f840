/* control_nan.h - keeps the record of NaN in the state, from the workers' looks
 * (worker/nan_look.h).
 *
 * Some programs mark missing values by NaN. So an array counts only if it had none at the task's
 * first look. */
#ifndef RUNTIME_CONTROL_NAN_H
#define RUNTIME_CONTROL_NAN_H

#include "runtime/member/messages.h"
#include "store/rundir/nan_record.h"

struct control_nan {
    bool is_loaded;
    struct nan_record record;
    int64_t doubted_attempt; /* the newest checkpoint attempt that is not known to be finite */
};

void control_take_nan(struct onward *ow, const struct message *message);
/* Call this for each MESSAGE_SHARD of the running attempt. */
void control_note_shard_look(struct onward *ow, const struct message *message);
/* Call this as the attempt is committed. A finite checkpoint clears the record. */
void control_settle_nan(struct onward *ow);
/* Returns since which step the state holds NaN, or 0. */
int64_t control_nan_step(struct onward *ow);

#endif
