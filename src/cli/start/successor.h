/* successor.h - the command by which a keeper replaces a lost launcher.
 *
 * A successor is `onward resume' with the first launcher's options. The keepers hold that command
 * in memory, because the environment may have secrets. */
#ifndef CLI_SUCCESSOR_H
#define CLI_SUCCESSOR_H

#include "cli/options/launch_options.h"
#include "launch/supervise/supervise.h"

/* Finds out whether this launcher is a successor, and notes the user's variables. Call it before
 * any variable is set. The caller releases succession->charter. */
void successor_begin(struct succession *succession);

/* Completes the charter, or drops it if the task cannot outlive its launcher. */
void successor_write_charter(struct succession *succession, const struct launch_options *options,
                             const struct task_record *record, const char *base, bool is_resident);

/* Opens the task for a successor, whose term counts for more than the lock. */
int successor_open_task(const struct succession *succession, const char *base, const char *task,
                        struct rundir **rundir, struct error *error);

/* Lets the workers of a killed launcher save their step, before a user's launcher opens the task.
 * That launcher would otherwise be refused, or would end the workers. */
void successor_await_save(const char *base, const char *task);

#endif
