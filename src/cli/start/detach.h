/* detach.h - --detach: the launcher leaves the terminal, and writes into the task's log. */
#ifndef CLI_DETACH_H
#define CLI_DETACH_H

#include "cli/options/launch_options.h"
#include "store/rundir/rundir.h"

/* Returns in a new process, unless it fails. The calling process exits with 0 once mpirun has
 * started, which hooks->look reports. Otherwise it shows the launcher's words and exit status. */
int detach_launcher(const struct rundir *rundir, const char *task, struct launch_hooks *hooks,
                    struct error *error);

#endif
