/* joins.h - jobs of Slurm that lend their hosts to a running task. `onward join', in such a job,
 * puts a file into the run directory, and takes it away when the hosts are to be free again; the
 * launcher looks for these files, and answers in the event log.
 *
 *     joins/JOB.json      {"job": "12", "hosts": "n2:2,n3:2", "gpus": 2} */
#ifndef LAUNCH_JOINS_H
#define LAUNCH_JOINS_H

#include "launch/task/task.h"

struct joins {
    struct task *task;
    double look_s; /* when to list the files again */
};

/* These functions create and delete the job's file. Deleting a missing file is not an error. */
int joins_put(const struct rundir *rundir, const char *job, const char *hosts, uint32_t gpus,
              struct error *error);
void joins_withdraw(const struct rundir *rundir, const char *job);

/* Whether the hosts of a job that ends at end_s, in seconds since 1970, must leave the task now. */
bool joins_must_leave(double end_s, const struct run_status *status);

/* Lets a host leave the task after the current step, and wants no other in its place. */
void joins_let_go(struct task *task, const struct place *place);

/* Adds the hosts of new jobs, and marks those of withdrawn jobs as leaving. The check runs every
 * two seconds. With `now` it runs at once, but handles only withdrawals. */
void joins_look(struct joins *joins, bool now);
/* Call this when the task has let go of a lent host. After the last host of a job, it logs that the
 * job has left. */
void joins_release(struct task *task, struct place *place);

#endif
