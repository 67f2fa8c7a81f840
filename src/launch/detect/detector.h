/* detector.h - the failure detector. It receives heartbeats (listen.h) and kills silent or hanging
 * members (beats.h). MPI then reports the loss, and the other members continue.
 *
 * A process that cannot be killed, and a hang of all workers, need a restart of mpirun. So do a
 * silent host and a dead link, unless mpirun outlives its hosts. */
#ifndef LAUNCH_DETECTOR_H
#define LAUNCH_DETECTOR_H

#include "base/process/child.h"
#include "launch/detect/beats.h"
#include "launch/detect/exits.h"
#include "launch/detect/link_watch.h"
#include "launch/detect/listen.h"
#include "launch/detect/stacks.h"
#include "store/rundir/rundir.h"

struct detector_settings {
    double detect_s, hang_s; /* as in struct beats_settings */
    struct rundir *rundir;
    bool hears_nobody;   /* the program does not use libonward */
    const char *peer;    /* as for listen_open */
    bool outlives_hosts; /* The members get another detect_s to go on without a silent host. */
    struct keepers *keepers;
    /* as in struct link_watch_settings */
    bool (*accuse)(void *context, const char *host, bool removes, const char *text);
    bool (*leave_out)(void *context, uint32_t host);
    /* Returns whether a host with silent members has a keeper that can kill them. */
    bool (*is_alive)(void *context, const char *host);
    void (*note_hang)(void *context, uint32_t member); /* A worker was killed for hanging alone. */
    void *context;
};

struct detector {
    struct detector_settings settings;
    struct listener listener;
    struct beats *beats;
    struct exits exits;
    struct link_watch *links;
    struct stacks stacks;
    double question_s;           /* when to look for a question of `onward stacks' */
    bool is_stuck;               /* mpirun is taken down since no worker comes back from its step */
    struct process_exit culprit; /* the process whose end took mpirun down; ended_s 0: none */
    double heard_s;              /* when the detector last listened in this incarnation, or 0 */
    double unheard_s; /* when to check for hosts without heartbeats; 0: no check is due */
    double untold_s;  /* when detector_await_end last waited in vain */
    int64_t incarnation;
    json_t *unheard; /* {HOST: true} for each host warned about in this incarnation */
};

/* Opens the socket, and exports the heartbeats' address and timing to the members. detector_close
 * is safe without this call if the struct is zeroed and listener.fd is -1. */
int detector_open(struct detector *detector, const struct detector_settings *settings,
                  struct error *error);
void detector_begin(struct detector *detector, int64_t incarnation);

/* Reads heartbeats and kills silent or hanging members. Returns true, and fills cause, if mpirun
 * must be killed. status supplies the epoch and step for the event log. */
bool detector_look(struct detector *detector, const struct run_status *status, char *cause,
                   size_t cause_bytes);

/* Logs the stacks of workers that have all been idle for limit_s. Returns true, and fills cause,
 * unless a debugger holds one of them. */
bool detector_tell_idle(struct detector *detector, const struct run_status *status, double limit_s,
                        char *cause, size_t cause_bytes);

/* mpirun without fault tolerance has ended with exit_status, and so has the controller. Logs the
 * loss of the member that was the first to end with that status. */
void detector_tell_first_loss(struct detector *detector, const struct run_status *status,
                              int exit_status);

/* Takes a keeper's stack or survey, and ignores any other message. */
void detector_take_message(struct detector *detector, uint32_t host, const json_t *message);

/* Reads the pending heartbeats and notices. Call this before querying the detector. */
void detector_listen(struct detector *detector);

/* Returns how a lost process ended, or NULL. Waits briefly, because MPI may report the loss before
 * the notice arrives. */
const struct process_exit *detector_await_end(struct detector *detector, const char *host,
                                              int64_t pid, struct child *mpirun);

/* Call this for each logged event, so that the detector learns of epochs and losses. */
void detector_event(struct detector *detector, const json_t *event);

void detector_close(struct detector *detector);

/* Takes the call by which a member with several ranks names their processes. */
void detector_take_processes(struct detector *detector, const json_t *call);

#endif
