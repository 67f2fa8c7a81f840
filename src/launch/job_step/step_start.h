/* step_start.h - starts and ends the site's launcher, for job_step.c. */
#ifndef LAUNCH_STEP_START_H
#define LAUNCH_STEP_START_H

#include "launch/job_step/job_step.h"

enum { STEP_TURN_MS = 20 }; /* of a wait for the step's end */

/* Starts the user's line, as step_nodes_choose has decided. */
int step_start_begin(struct job_step *step, struct error *error);
/* Lets the processes of the step outlive the batch system's signals (src/preload/entry). */
int step_start_shield(const struct job_step *step, struct error *error);
/* Kills the step on all hosts. With grace its processes first get SIGTERM, and time to exit. */
void step_start_end(struct job_step *step, bool with_grace);
/* Asks the keepers how many of the launcher's tasks run on their hosts. */
void step_start_search(struct job_step *step);

/* Returns whether the site's launcher has ended. One that has lost ranks then counts as killed. */
bool step_start_has_ended(struct job_step *step);

#endif
