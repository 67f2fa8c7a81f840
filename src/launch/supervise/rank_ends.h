/* rank_ends.h - gathers how the fixed ranks of an incarnation have ended, for the line that tells
 * the user of the failure (launch/follow/failure.h). Nothing is decided by these facts. */
#ifndef LAUNCH_RANK_ENDS_H
#define LAUNCH_RANK_ENDS_H

#include "launch/task/task.h"

/* Each member is an array of ends, or NULL. A zeroed struct is empty. */
struct rank_ends {
    json_t *kills; /* by the launcher, which knows a better cause than the signal */
    json_t *told;  /* by the ranks' members and by the log, in the order of arrival */
};

/* Accepts any event of the log. */
void rank_ends_take_event(struct rank_ends *ends, const struct task *task, const json_t *event);
/* Takes the call by which a member of `onward torchrun' tells how its rank has ended. */
void rank_ends_take_call(struct rank_ends *ends, const json_t *call);

/* Returns false if no end is known. */
bool rank_ends_describe(const struct rank_ends *ends, char *text, size_t text_bytes);
/* Describes the loss of the hosts that this array names, with the ranks that they had. */
void rank_ends_describe_hosts(const struct task *task, const json_t *names, char *text,
                              size_t text_bytes);

void rank_ends_clear(struct rank_ends *ends);

#endif
