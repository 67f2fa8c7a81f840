/* gang_conclude.h - the exit status of `onward gang'. */
#ifndef GANG_GANG_CONCLUDE_H
#define GANG_GANG_CONCLUDE_H

#include "cli/options/launch_options.h"
#include "store/rundir/rundir.h"

/* If a failed rank ended the task, shows its error file and returns its exit status, or 1 for a
 * line of torchrun. Otherwise returns exit_code, the result of start_task. */
int gang_conclude(const struct launch_options *options, const struct task_record *record,
                  int exit_code);

#endif
