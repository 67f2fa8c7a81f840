/* rollback.h - the launcher's part when a task goes back to its last verified step.
 *
 * Workers that have outvoted one of them write that step into RUN/evidence/rollback. The later
 * checkpoints may be wrong, and a controller must not find them. So they are set aside between two
 * starts of mpirun. The file goes last, which tells the workers that they may go on. */
#ifndef LAUNCH_ROLLBACK_H
#define LAUNCH_ROLLBACK_H

#include "launch/task/task.h"

/* Ends the incarnation if the workers wait for that. */
void rollback_look(struct task *task);
/* Call this while no controller runs. */
int rollback_carry_out(struct task *task, struct error *error);

#endif
