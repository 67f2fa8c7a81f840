/* control_pace.h - carries out what core/pace/pace.h decides about slow workers.
 *
 * A worker is removed as `onward drain` would do it. A new controller measures all speeds again,
 * and leaves removed workers to the operator. */
#ifndef RUNTIME_CONTROL_PACE_H
#define RUNTIME_CONTROL_PACE_H

#include "runtime/member/handle.h"

/* Only control_pace.c uses the fields. */
struct control_pace {
    struct pace *core; /* NULL: nothing is measured */
    int64_t epoch;     /* of the lineup that the core knows */
    uint32_t spare_count;
};

/* Checks ONWARD_SLOW and ONWARD_SLOW_S. Errors: INPUT. */
int control_check_pace(struct error *error);
/* Call this when an epoch has opened. */
void control_open_pace(struct onward *ow);
/* Takes the sample of a MESSAGE_REPORT. */
void control_take_pace(struct onward *ow, const struct message *message);
/* Call this in a change. Lets removed workers return if the task would lack workers otherwise. */
void control_recall_slow(struct onward *ow);
/* Call this when an operator drains members, which must then stay drained. */
void control_leave_slow_out(struct onward *ow);
void control_fill_slow(const struct onward *ow, struct run_slow *slow);
void control_release_pace(struct onward *ow);

#endif
