/* last_step.h - makes a checkpoint of the state that a failing Python program has left.
 *
 * The other workers stand in the middle of the failed step, and cannot take part in a checkpoint.
 * So one worker writes RUN/evidence/last_step: the step as 8 bytes, and the state it began with. */
#ifndef LAUNCH_LAST_STEP_H
#define LAUNCH_LAST_STEP_H

#include "launch/task/task.h"

/* Call this when no process of the task is left. It warns of an error itself. */
void last_step_commit(struct task *task);
void last_step_discard(const struct task *task);

#endif
