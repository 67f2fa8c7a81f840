/* step_repeat.h - may a program with fixed ranks run again, although onward has saved nothing of
 * it?
 *
 * Such a program starts from its beginning, on top of its outputs, so only the user can allow that.
 * The exception is a training in its setup. Nobody can tell a setup from a program that never
 * trains, so the task has a doubt (base/doubt.h) until it has a step. The marks of base/job_step.h
 * say what has run. */
#ifndef LAUNCH_STEP_REPEAT_H
#define LAUNCH_STEP_REPEAT_H

#include "launch/job_step/job_step.h"

#define STEP_REPEAT_REFUSAL                                                                        \
    "nothing is saved, so the program could write its outputs twice. --requeue allows another "    \
    "start"

/* These calls also serve the ranks of onward torchrun, whose step has no settings. */
int step_repeat_open(const struct job_step *step, struct error *error);
bool step_repeat_is_refused(const struct job_step *step);
/* Call this before a start. It fails if the program must not run again. */
int step_repeat_allow(const struct job_step *step, struct error *error);
/* Notes whether the program may have had effects. */
int step_repeat_note_begun(const struct job_step *step, bool has_begun, struct error *error);
/* Call this once the task's result is worded. It may forbid the requeue. */
void step_repeat_conclude(const struct job_step *step);

/* Call this for each task of a job that onward requeues. */
int step_repeat_doubt(const char *run, struct error *error);

#endif
