/* control_verify.h - the controller's part in what the workers verify. */
#ifndef RUNTIME_CONTROL_VERIFY_H
#define RUNTIME_CONTROL_VERIFY_H

#include "runtime/controller/change_messages.h"

/* control_verify.c alone knows the fields. */
struct control_verdicts {
    bool went_back;        /* in this change some worker had gone back to the verified state */
    uint32_t wrong_member; /* the last faulty member for whose host a drain was requested */
};

/* Drains the host of a worker that computed wrong bits, if another host has a worker or spare. */
void control_take_verdict(struct onward *ow, const struct change_report *reports, int count);
/* Tells the core how far the workers got before a rollback, so that repeated steps count as
 * lost. */
void control_count_repeated(struct onward *ow, const struct change_report *reports, int count,
                            const struct seat *seats);
/* Returns whether workers rolled back to the verified state in this change. They have reported the
 * reason themselves. */
bool control_went_back(const struct onward *ow);

#endif
