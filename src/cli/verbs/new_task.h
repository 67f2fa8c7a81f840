/* new_task.h - the record of a task that a verb is about to start for the first time. */
#ifndef LAUNCH_NEW_TASK_H
#define LAUNCH_NEW_TASK_H

#include "cli/options/launch_options.h"
#include "store/rundir/rundir.h"

/* Returns a record with the options and the defaults. `program` is the record's field of that name.
 * Without --task, the task is named after the file `name`. The record borrows all its strings, and
 * is valid until the next call. */
struct task_record new_task(const struct launch_options *options, const char *program,
                            const char *name);

/* Starts the task, and returns the exit status. If the same command's last task was cut short, this
 * says first how to resume that one. A person at a terminal may then decline the new start. */
int new_task_start(const struct launch_options *options, struct task_record *record);

/* Builds a task ID from the program's name and the batch job's ID. Outside a batch job, uses the
 * time and the process ID. */
void new_task_name(const char *program, char *task, size_t task_bytes);

#endif
