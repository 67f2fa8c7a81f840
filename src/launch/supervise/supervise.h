/* supervise.h - the parent of mpirun. It watches the task and restarts mpirun after a failure.
 * Every wait has a time limit. */
#ifndef LAUNCH_SUPERVISE_H
#define LAUNCH_SUPERVISE_H

#include "launch/task/settings.h"

/* Sets the time limits that no option sets. */
void supervise_defaults(struct supervise_settings *settings);

/* Runs until the task has ended. Returns an error only if the launcher could not start or restart
 * the task. */
int supervise(const struct supervise_settings *settings, struct supervise_result *result,
              struct error *error);

#endif
