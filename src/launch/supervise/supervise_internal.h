/* supervise_internal.h - the state that the parts of the supervisor share. Each part is a struct
 * that one file owns, and the loop in supervise.c drives them. */
#ifndef LAUNCH_SUPERVISE_INTERNAL_H
#define LAUNCH_SUPERVISE_INTERNAL_H

#include "base/words.h"
#include "core/supervisor/budget.h"
#include "core/supervisor/refill.h"
#include "launch/batch/batch.h"
#include "launch/detect/detector.h"
#include "launch/follow/losses.h"
#include "launch/follow/progress.h"
#include "launch/follow/watch.h"
#include "launch/hosts/host_watch.h"
#include "launch/supervise/cause.h"
#include "launch/supervise/move.h"
#include "launch/supervise/mpirun.h"
#include "launch/supervise/opening.h"
#include "launch/supervise/plain.h"
#include "launch/supervise/requests.h"
#include "launch/supervise/restart.h"
#include "launch/supervise/returns.h"
#include "launch/supervise/room.h"
#include "launch/supervise/stopping.h"
#include "launch/supervise/supervise.h"
#include "launch/supervise/timing.h"
#include "launch/supervise/waiting.h"

struct supervisor {
    const struct supervise_settings *settings;
    struct supervise_result *result;
    struct mpirun mpirun;
    struct watch watch;
    struct plain plain;
    struct progress_events events;
    struct detector detector;
    struct room room;
    /* Names the silent host or member for OUTCOME_CUT_OFF, or the reason for OUTCOME_UNSTARTED. */
    char cut_off[192];
    struct budget budget;
    struct opening_watch opening;
    struct blame blame; /* the exit that ended the previous incarnation */
    struct host_watch host_watch;
    struct waiting waiting;
    struct requests requests;
    struct restart restart;
    struct move move;
    struct refill refill;
    struct returns returns;
    double metrics_next_s; /* when to write metrics.prom */
    double joins_next_s;   /* when to look for jobs that join or leave */
    struct loss_streak losses;
    struct timing timing;
    struct stopping stopping;
    int64_t incarnation;
};

/* Waits for a signal, output, or a short time. */
void supervise_turn(struct supervisor *s);
/* Repeats supervise_turn for the given time, or until a signal ends the task. */
void supervise_pause(struct supervisor *s, double seconds);
/* Writes a warning to the event log. */
void supervise_warn(struct supervisor *s, const char *text);
/* Logs a warning about a host that an operator named, since the operator may be waiting for an
 * answer. host is NULL if the warning concerns no host. */
void supervise_warn_of_host(struct supervisor *s, const char *host, const char *text);

/* Starts mpirun under that incarnation. */
int supervise_start(struct supervisor *s, int64_t incarnation, struct error *error);
/* Kills mpirun and all its descendants. */
void supervise_kill(struct supervisor *s);

#endif
