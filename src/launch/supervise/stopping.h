/* stopping.h - signals that ask the launcher to end, and what becomes of the task then.
 *
 * The first signal asks the task to stop with a checkpoint. Signals often come in bursts:
 * timeout(1) signals its child and then the group, and Slurm signals each process of a step. So
 * only a second Ctrl-C kills the task. */
#ifndef LAUNCH_STOPPING_H
#define LAUNCH_STOPPING_H

#include <signal.h>
#include <stdbool.h>

#include "base/error.h"

struct supervisor;

struct stopping {
    int signal_fd;      /* where signals arrive; 0: closed */
    sigset_t before;    /* the signals that were blocked before */
    int signal;         /* the first signal that asked for a stop, or 0 */
    int count;          /* how many signals this process received directly */
    int interrupts;     /* Counts Ctrl-C; two at once count as one. */
    double interrupt_s; /* when the last Ctrl-C came */
    double asked_s;     /* when the task was asked to stop */
    bool fails;         /* The stop request could not be sent. */
    bool is_taken;      /* The task has begun to stop. */
    int starts; /* Counts restarts after the request, which save state that only the hosts hold. */
    double look_s; /* when to look for a request that no program takes */
};

/* Routes SIGINT, SIGTERM, SIGHUP and SIGCHLD to signal_fd. */
int stopping_open(struct stopping *stopping, struct error *error);
void stopping_close(struct stopping *stopping);

/* Handles the pending signals. */
void stopping_look(struct supervisor *s);
/* Handles one signal. is_own is false if another process of the job received it. */
void stopping_take_signal(struct supervisor *s, int number, bool is_own);

/* Asks the task (again, after a new start) to stop. */
void stopping_ask(struct supervisor *s);
/* Returns true if a signal or an operator has asked the task to stop. */
bool stopping_is_asked(const struct supervisor *s);
/* Returns true if a stop was requested and the controller knows of it, or has had time to learn of
 * it. */
bool stopping_hurries(const struct supervisor *s);
/* Takes an operator's request to stop while the program has not opened its task. */
void stopping_look_for_request(struct supervisor *s);
/* Returns true if a stop was requested and either the time for a clean stop is over or there is
 * nothing to save. */
bool stopping_must_end(const struct supervisor *s);
/* Returns how long the task may take to stop. is_taken says whether it has begun to stop. */
double stopping_limit_s(const struct supervisor *s, bool is_taken);

/* Returns true if a stop was requested before the program opened the task. Killing the task then
 * loses nothing. */
bool stopping_is_early(const struct supervisor *s);

#endif
