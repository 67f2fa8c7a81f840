/* growing_job.h - the beginning and the end of a job with --grow. All jobs of the task run the same
 * script: a job leads the task if it has no launcher, and otherwise lends it its nodes. */
#ifndef CLI_GROWING_JOB_H
#define CLI_GROWING_JOB_H

#include "cli/options/launch_options.h"
#include "launch/supervise/supervise.h"

/* Returns true if this process is to lead. Otherwise it becomes `onward join', or sets *exit_code.
 */
bool growing_job_leads(const struct launch_options *options, const struct task_record *record,
                       int *exit_code);

/* Cancels the task's pending jobs, and submits the next if the task has more to do. */
void growing_job_finish(const struct rundir *rundir, const struct succession *succession,
                        bool goes_on, bool was_signalled);

#endif
