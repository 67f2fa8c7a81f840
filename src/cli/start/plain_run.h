/* plain_run.h - runs the user's command as if onward did not stand before it.
 *
 * The command replaces this process. So it gets its signals itself, and its status is onward's.
 * doc/developers/job-steps.md says when that happens. */
#ifndef LAUNCH_PLAIN_RUN_H
#define LAUNCH_PLAIN_RUN_H

#include "launch/job/job_line.h"

/* Notes all that the command would inherit. Call this before onward changes any of that. */
void plain_run_prepare(void);

/* Returns whether ONWARD_OFF asks for a plain run. */
bool plain_run_is_wanted(void);
/* Returns whether the task is known to have nothing that a run from the beginning would spoil. */
bool plain_run_is_harmless(const struct launch_options *options, const char *task,
                           const struct job_line *line);

/* Warns of the obstacle, unless that is NULL. Returns only after a failure, with an exit status. */
int plain_run(char *const *command, const char *obstacle);

#endif
