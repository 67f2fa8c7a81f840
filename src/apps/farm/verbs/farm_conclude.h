/* farm_conclude.h - the launcher's part of a farm. */
#ifndef FARM_FARM_CONCLUDE_H
#define FARM_FARM_CONCLUDE_H

#include "cli/options/launch_options.h"
#include "store/rundir/rundir.h"

/* Runs start_task for a farm, and prints the outputs. Returns the exit status, which is 1 if any
 * subtask failed. */
int farm_start(struct launch_options *options, struct task_record *record, bool again);

#endif
