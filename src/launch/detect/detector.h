/* detector.h - the failure detector: hears the members' heartbeats (listen.h), finds who is silent
 * or hangs (beats.h), and kills it, so that its death reaches the others through MPI and they go on
 * without it. What cannot be killed, a whole host that is silent, and workers of which nobody knows
 * which one hangs are a reason to take mpirun down and start it again. */
#ifndef LAUNCH_DETECTOR_H
#define LAUNCH_DETECTOR_H

#include "beats.h"
#include "child.h"
#include "exits.h"
#include "listen.h"
#include "rundir.h"

struct detector_settings {
    double detect_s, hang_s; /* as in struct beats_settings */
    struct rundir *rundir;
    bool hears_nobody; /* the program does not use libonward */
    bool is_local;     /* all members run on this host */
    bool awaits_mpi;   /* MPI may go on without a silent host, and gets detect_s more for that */
    /* Kills a process on another host, in bounded time (everything waits for it); false when that
     * could not be done. NULL: there is no means to. */
    bool (*kill_on_host)(void *context, const char *host, int32_t pid);
    void *context;
};

struct detector {
    struct detector_settings settings;
    struct listener listener;
    struct beats *beats;
    struct exits exits;
    bool is_stuck;               /* mpirun is taken down since no worker comes back from its step */
    struct process_exit culprit; /* the process whose end took mpirun down; ended_s 0: none */
    double heard_s;              /* when the detector last listened in this incarnation, or 0 */
    double unheard_s; /* when to see which hosts were never heard; 0: no epoch is to be seen */
    double untold_s;  /* when detector_await_end last waited in vain */
    int64_t incarnation;
    json_t *unheard; /* {HOST: true} of those that a warning named in this incarnation */
};

/* Hands down to the members where heartbeats go and how often. Without it (zeroed, with the
 * listener's fd at -1) detector_close may be called. */
int detector_open(struct detector *detector, const struct detector_settings *settings,
                  struct error *error);
void detector_begin(struct detector *detector, int64_t incarnation);
/* A start was given up, and the next one has the same incarnation. The end of its processes must
 * not be taken for a failure of that next start. */
void detector_disown(struct detector *detector);

/* Hears, judges and kills. True when mpirun has to be taken down: *cause says why. status: where
 * the task stands, for the event log. */
bool detector_look(struct detector *detector, const struct run_status *status, char *cause,
                   size_t cause_bytes);

/* mpirun without fault tolerance has ended with exit_status, and so has the controller. Logs the
 * loss of the member that was the first to end with that status. */
void detector_tell_first_loss(struct detector *detector, const struct run_status *status,
                              int exit_status);

/* Reads the pending heartbeats and notices. Call this before querying the detector. */
void detector_listen(struct detector *detector);

/* Returns how a lost process ended, or NULL. Waits briefly, because MPI may report the loss before
 * the notice arrives. */
const struct process_exit *detector_await_end(struct detector *detector, const char *host,
                                              int64_t pid, struct child *mpirun);
/* Whether all members of the host are lost, and no parent was left there to tell how they ended. */
bool detector_lost_host(const struct detector *detector, const char *host);

/* Was that host, as its members tell, alive within half of detect_s before then? */
bool detector_heard(const struct detector *detector, const char *host, double then_s);
/* A line of the event log. */
void detector_event(struct detector *detector, const json_t *event);

void detector_close(struct detector *detector);

#endif
