/* next_job.h - the way from a launching line to its job's next allocation, under --requeue. */
#ifndef LAUNCH_NEXT_JOB_H
#define LAUNCH_NEXT_JOB_H

#include "launch/job/job_line.h"

/* Settles --requeue and the time limit for the current job, and gets the job script's signals. Call
 * this before the run directory is opened. `options` and `record` are the start's own copies. */
void next_job_prepare(struct launch_options *options, struct task_record *record,
                      const struct job_line *line);
/* Warns if the job cannot use its spare hosts. Call this once the hosts are known. */
void next_job_warn(const struct task_record *record);

/* Sends the job back into the queue, unless the task has long made no progress. Other lines of the
 * job save first. */
void next_job_ask(const struct rundir *rundir, const struct supervise_result *result);
/* Call this instead if the task needs no further allocation. */
void next_job_forgo(const struct launch_options *options, const struct rundir *rundir,
                    const struct supervise_result *result);
/* Call this instead if another launcher has ended the task, and has dealt with the job. */
void next_job_follow(const struct launch_options *options, int exit_code);

/* Waits for the parallel lines of a job that has lost its script, before this line ends the job. */
void next_job_await_others(const struct rundir *rundir);

/* Ends the job script if its next line must not run. Returns whether the script goes on. */
bool next_job_leave(bool must_end);
/* Returns whether next_job_ask will say in one line all that the user needs, as after a preemption
 * with a checkpoint. Call this only if next_job_ask follows. */
bool next_job_tells_all(const struct supervise_result *result);

#endif
