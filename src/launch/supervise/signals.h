/* signals.h - signals that ask the launcher to end, and the batch system's news of the job.
 *
 * The first signal asks the task to stop with a checkpoint. Signals often come in bursts:
 * timeout(1) signals its child and then the group, and Slurm signals each process of a step. So
 * only a second Ctrl-C kills the task. */
#ifndef LAUNCH_SIGNALS_H
#define LAUNCH_SIGNALS_H

#include <signal.h>

#include "launch/task/task.h"

struct signals {
    struct task *task;
    int fd;               /* where signals arrive; 0: closed */
    sigset_t before;      /* the signals that were blocked before */
    uint32_t heard_on[2]; /* the hosts of the batch system's listener, from 1; 0: none */
    bool is_listening;
    enum batch_shedding shedding;
    uint32_t lost_count; /* of the hosts that the job is about to shed */
    double interrupt_s;  /* when the last Ctrl-C came, or 0 */
};

/* Routes SIGINT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2 and SIGCHLD to fd. */
int signals_open(struct signals *signals, struct error *error);
void signals_close(struct signals *signals);

/* Handles the pending signals. */
void signals_look(struct signals *signals);

/* These functions receive the batch system's news: signals to the job, and hosts to drain. Call the
 * first at each start, since the listener runs on the task's hosts. */
void signals_listen(struct signals *signals);
void signals_stop_listening(struct signals *signals);
void signals_look_at_batch(struct signals *signals);

#endif
