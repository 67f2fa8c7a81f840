/* signals.h - signals that ask the launcher to end.
 *
 * The first signal asks the task to stop with a checkpoint. Signals often come in bursts:
 * timeout(1) signals its child and then the group, and Slurm signals each process of a step. So
 * only a second Ctrl-C kills the task. */
#ifndef LAUNCH_SIGNALS_H
#define LAUNCH_SIGNALS_H

#include <signal.h>
#include <stdbool.h>

#include "base/error.h"

struct supervision;

struct signals {
    int fd;             /* where signals arrive; 0: closed */
    sigset_t before;    /* the signals that were blocked before */
    int number;         /* the first signal that asked for a stop, or 0 */
    double interrupt_s; /* when the last Ctrl-C came, or 0 */
};

/* Routes SIGINT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2 and SIGCHLD to fd. */
int signals_open(struct signals *signals, struct error *error);
void signals_close(struct signals *signals);

/* Handles the pending signals. */
void signals_look(struct supervision *s);
/* Asks for a stop because of a signal, which another process of the job may have received. */
void signals_take(struct supervision *s, int number);

#endif
