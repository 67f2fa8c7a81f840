/* supervision.h - the state that the launcher's files share while they supervise one task.
 *
 * The supervisor (core/supervisor/supervisor.h) decides. observe.c tells it what has happened, and
 * actions.c carries out what it wants. Each other part is a struct that one file owns. */
#ifndef LAUNCH_SUPERVISION_H
#define LAUNCH_SUPERVISION_H

#include "base/words.h"
#include "core/supervisor/supervisor.h"
#include "launch/batch/batch.h"
#include "launch/detect/detector.h"
#include "launch/follow/losses.h"
#include "launch/follow/watch.h"
#include "launch/hosts/host_watch.h"
#include "launch/hosts/keepers.h"
#include "launch/supervise/cause.h"
#include "launch/supervise/disk_full.h"
#include "launch/supervise/growth.h"
#include "launch/supervise/health.h"
#include "launch/supervise/leadership.h"
#include "launch/supervise/mpirun.h"
#include "launch/supervise/opening.h"
#include "launch/supervise/plain.h"
#include "launch/supervise/requests.h"
#include "launch/supervise/signals.h"
#include "launch/supervise/starts.h"
#include "launch/supervise/supervise.h"
#include "launch/supervise/timing.h"

/* When the launcher next does each of its periodic jobs. */
struct chores {
    double look_s, metrics_s, joins_s;
    double slow_quiet_s; /* until then --notify is not told of slow workers */
};

/* What the keepers are told when they part. */
struct parting {
    int64_t before; /* see keepers_part */
    bool removes_copies;
    char unconfirmed[256]; /* the hosts that did not confirm at the task's end */
};

struct supervision {
    const struct supervise_settings *settings;
    struct supervise_result *result;
    struct supervisor supervisor;
    struct keepers keepers;
    struct places *places;
    int64_t incarnation;
    struct mpirun mpirun, standby;
    struct starts starts;
    struct watch watch;
    struct plain plain;
    struct detector detector;
    struct cause cause;
    struct disk_full disk;
    struct opening_watch opening;
    struct host_watch host_watch;
    struct requests requests;
    struct {
        struct loss_streak losses;
        struct health health;
    };
    struct growth growth;
    struct timing timing;
    struct signals signals;
    struct chores chores;
    struct parting parting;
    struct leadership leadership;
    struct error error; /* why the launcher cannot go on; its code is ONWARD_OK otherwise */
};

/* Passes an event to the supervisor, at the present time. */
void supervise_tell(struct supervision *s, struct supervisor_event event);
void supervise_tell_type(struct supervision *s, enum supervisor_event_type type);
void supervise_tell_outcome(struct supervision *s, enum outcome outcome);
/* Ends the task with this error, unless an earlier one does. */
void supervise_fail(struct supervision *s, const struct error *error);

/* The supervisor's record of a place. */
const struct supervised_host *supervise_host(const struct supervision *s,
                                             const struct place *place);
uint32_t supervise_index(const struct supervision *s, const struct place *place);

/* Shows a line to the user, without logging it. */
void supervise_say(struct supervision *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Writes a warning to the event log. */
void supervise_warn(struct supervision *s, const char *text);
/* Logs a warning about a host that an operator named, since the operator may be waiting for an
 * answer. host is NULL if the warning concerns no host. */
void supervise_warn_of_host(struct supervision *s, const char *host, const char *text);

#endif
