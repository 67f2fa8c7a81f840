/* runner_spawn.h - starts a command, and finds and ends its processes. */
#ifndef HOST_RUNNER_SPAWN_H
#define HOST_RUNNER_SPAWN_H

#include <sys/types.h>

#include "host/runner/runner.h"

/* Starts the command in its own process group. Returns its process ID, or -1 with
 * an errno in *problem. */
pid_t runner_spawn(const struct runner_launch *launch, int output, int error_output, int *problem);
/* Returns whether the exited command still has background processes. Processes that started their
 * own session (setsid, daemons) do not count. */
bool runner_has_background(void);
/* Signals all process groups of the command, except groups in another session. */
void runner_signal_groups(pid_t command, int signal);
/* Kills all children of this process and theirs, and waits until none is left, at most limit_s. */
bool runner_kill_below(double limit_s);

#endif
