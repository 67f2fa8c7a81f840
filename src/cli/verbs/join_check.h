/* join_check.h - may a job of Slurm join this task? */
#ifndef LAUNCH_JOIN_CHECK_H
#define LAUNCH_JOIN_CHECK_H

#include "cli/verbs/task_options.h"

struct error;
struct rundir;

/* Opens the task's run directory. Fails unless the task belongs to this user and is running in a
 * Slurm job. */
int join_check(const struct task_options *task, struct rundir **rundir, struct error *error);

#endif
