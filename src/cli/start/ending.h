/* ending.h - reports how a task ended, as a line of text or as JSON. */
#ifndef LAUNCH_ENDING_H
#define LAUNCH_ENDING_H

#include "cli/options/launch_options.h"
#include "launch/supervise/supervise.h"
#include "store/rundir/rundir.h"

/* Calls launch_options.conclude, then prints how the task ended. Returns the exit status and also
 * stores it in result. The line goes to standard error if the recorded program uses standard output
 * itself. */
int ending_report(const struct launch_options *options, struct supervise_result *result,
                  const struct rundir *rundir, const struct task_record *record);

/* ending_notify reports the end of the task to the --notify command. ending_refuse is for a task
 * that could not start: it prints the error, notifies, and returns the exit status. */
void ending_notify(struct notify *notify, const struct supervise_result *result, int exit_code);
int ending_refuse(const struct error *error, struct notify *notify);

/* Prints a line for each fault of --inject that has not happened since the given incarnation. */
void ending_tell_faults(const struct launch_options *options, const struct rundir *rundir,
                        int64_t incarnation, const struct supervise_result *result);

/* Returns true if the task must not start: it is complete, is past --steps, or has an unreadable
 * completion record. Prints the reason and sets *exit_code in that case. */
bool ending_is_there(const struct launch_options *options, const struct rundir *rundir,
                     const struct task_record *record, int *exit_code);

/* Tells the followers of the end, and requeues or ends the batch job if that is due. `result` is
 * NULL if the task did not run. Returns exit_code. */
int ending_leave_job(const struct launch_options *options, const struct succession *succession,
                     struct rundir *rundir, const struct supervise_result *result, int exit_code);

/* Call this when another launcher has taken over. The process that the user started follows the
 * task, and returns its exit status. */
int ending_follow(const struct launch_options *options, const struct succession *succession,
                  struct rundir *rundir, const struct supervise_result *result);

#endif
