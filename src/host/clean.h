/* clean.h - removes the copies of a task's state from the memory of this host. */
#ifndef LAUNCH_CLEAN_H
#define LAUNCH_CLEAN_H

#include "store/rundir/rundir.h"

/* Call this only when no member can need the copies any more. directory holds the node-local
 * files. */
void clean_copies(const struct rundir *rundir, const char *task, const char *directory);
/* Removes only the files that scripts write their snapshots into. The copies stay. */
void clean_snapshots(const struct rundir *rundir, const char *task, const char *directory);

#endif
