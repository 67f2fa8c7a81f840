/* settings.h - passes the launcher's settings to the library through the environment. */
#ifndef LAUNCH_SETTINGS_H
#define LAUNCH_SETTINGS_H

#include "cli/options/launch_options.h"
#include "store/rundir/rundir.h"

/* Sets the variables that the library reads when it opens the task. base is the parent of the run
 * directory. */
void settings_export(const struct launch_options *options, const char *base,
                     const struct task_record *record);

/* Returns how long a farm's commands or a gang's ranks may take to exit after SIGTERM, or 0 for
 * other tasks. Also exports that time to the members. */
double settings_export_grace(const struct task_record *record);

/* Tells the members whether this MPI can spawn. */
void settings_export_spawns(bool can_spawn);

#endif
