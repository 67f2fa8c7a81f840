/* ending.h - what a task came to, in a line or as JSON. */
#ifndef LAUNCH_ENDING_H
#define LAUNCH_ENDING_H

#include "launch_options.h"
#include "rundir.h"
#include "supervise.h"

/* Calls launch_options.conclude, then prints how the task ended. Returns the exit status and also
 * stores it in result. The line goes to standard error if the recorded program uses standard output
 * itself. */
int ending_report(const struct launch_options *options, struct supervise_result *result,
                  const struct rundir *rundir, const struct task_record *record);

/* ending_notify reports the end of the task to the --notify command. ending_refuse is for a task
 * that could not start: it prints the error, notifies, and returns the exit status. */
void ending_notify(struct notify *notify, const struct supervise_result *result, int exit_code);
int ending_refuse(const struct error *error, struct notify *notify);

/* A line for each rehearsed fault that did not happen since that incarnation. */
void ending_tell_faults(const struct launch_options *options, const struct rundir *rundir,
                        int64_t incarnation, const struct supervise_result *result);

/* True when there is nothing left to do, after saying so: the task was complete before, or has done
 * more steps than are asked for. */
bool ending_is_there(const struct launch_options *options, const struct rundir *rundir,
                     const struct task_record *record, int *exit_code);

#endif
