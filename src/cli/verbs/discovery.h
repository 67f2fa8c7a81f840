/* discovery.h - learns that a program uses the Python module when that opens its task.
 *
 * A command such as `bash train.sh' does not show it, and so starts under mpirun. The module then
 * leaves a note in the run directory, and waits. The launcher stops the task, which has made no
 * step, removes it, and executes its own command again for resident programs. */
#ifndef CLI_DISCOVERY_H
#define CLI_DISCOVERY_H

#include "cli/options/launch_options.h"

/* Returns whether the task exists, and has been found to use the module. */
bool discovery_is_recorded(const struct launch_options *options, const char *task);

/* Notes the process as it is, for its second start. argv begins with the verb. */
void discovery_note_start(int argc, char **argv);

/* Sets the hooks in `options`, if the task is new. */
void discovery_watch(struct launch_options *options, const char *task);

#endif
