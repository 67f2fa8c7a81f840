/* control_verify.h - the controller's part in what the workers verify. */
#ifndef RUNTIME_CONTROL_VERIFY_H
#define RUNTIME_CONTROL_VERIFY_H

#include "change_messages.h"

/* control_verify.c alone knows the fields. */
struct control_verdicts {
    bool went_back;        /* in this change some worker had gone back to the verified state */
    uint32_t wrong_member; /* the last faulty member for whose host a drain was requested */
};

/* A worker that computed wrong bits is gone, and its host is drained where the task can go on
 * without it. */
void control_take_verdict(struct onward *ow, const struct change_report *reports, int count);
/* Steps that were complete and are done again are counted as lost. */
void control_count_repeated(struct onward *ow, const struct change_report *reports, int count,
                            const struct seat *seats);
/* Returns whether workers rolled back to the verified state in this change. They have reported the
 * reason themselves. */
bool control_went_back(const struct onward *ow);

#endif
