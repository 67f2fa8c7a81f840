/* step_repeat.h - may a job step run again, although onward has saved nothing of it?
 *
 * Such a step begins anew. A file that it rewrites ends as after one start, but a file to which it
 * appends would get its rows twice. The step's processes mark those files (base/job_step.h). */
#ifndef LAUNCH_STEP_REPEAT_H
#define LAUNCH_STEP_REPEAT_H

#include "launch/job_step/job_step.h"

/* Call this before a start. It fails if the step must not run again. A training may have been
 * interrupted in its setup, so it runs again, and the task gets a doubt (base/doubt.h). */
int step_repeat_allow(const struct job_step *step, struct error *error);
/* Whether no later allocation could run the step, whatever the job script does before it. */
bool step_repeat_is_barred(const struct job_step *step);
/* The step is complete. Whoever runs it again gets what the plain command would write. */
void step_repeat_forget_rows(const struct job_step *step);
/* The step has turned out to train, so only its setup has run twice. */
void step_repeat_drop_doubt(const struct job_step *step);

#endif
