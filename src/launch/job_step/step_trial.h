/* step_trial.h - finds the nodes, tasks and cores that a line of srun asks for.
 *
 * Slurm derives them from many options, variables and settings of the site. So srun runs a short
 * step with the line's options, and that step tells what it has got. */
#ifndef LAUNCH_STEP_TRIAL_H
#define LAUNCH_STEP_TRIAL_H

#include "base/error.h"
#include "base/texts.h"

struct step_trial {
    char *hosts; /* NAME:TASKS,... of the step, and then of its spare nodes; the caller frees it */
    uint32_t task_count, cpus_per_task;
};

/* `line` begins with srun. Its command does not run, and no file of its options is touched. */
int step_trial_run(const struct texts *line, struct step_trial *trial, struct error *error);

#endif
