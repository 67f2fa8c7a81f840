/* supervision.h - the parts of the launcher, as its loop sees them.
 *
 * supervise.c opens and closes the parts, observe.c passes the news to them and to the supervisor,
 * and actions.c carries out what the supervisor wants. No part knows this struct. */
#ifndef LAUNCH_SUPERVISION_H
#define LAUNCH_SUPERVISION_H

#include "launch/hosts/host_watch.h"
#include "launch/pool/growth.h"
#include "launch/pool/joins.h"
#include "launch/supervise/cause.h"
#include "launch/supervise/flush.h"
#include "launch/supervise/health.h"
#include "launch/supervise/leadership.h"
#include "launch/supervise/lost_hosts.h"
#include "launch/supervise/rollback.h"
#include "launch/supervise/signals.h"

/* When the launcher next does each of its periodic jobs. */
struct chores {
    double look_s, metrics_s, evidence_s;
    bool has_told_anew;
    bool has_call;       /* some controller has called this launcher */
    double slow_quiet_s; /* until then --notify is not told of slow workers */
};

/* What the keepers are told when they part. */
struct parting {
    int64_t before; /* see keepers_part */
    bool removes_copies;
    char unconfirmed[256]; /* the hosts that did not confirm at the task's end */
};

struct supervision {
    struct task task;
    struct mpirun mpirun, standby;
    struct plain plain;
    struct job_step job_step;
    struct monitor monitor;
    struct requests requests;
    struct rollback rollback;
    struct flush flush;
    struct signals signals;
    struct cause cause;
    struct health health;
    struct lost_hosts lost_hosts;
    struct host_watch host_watch;
    struct joins joins;
    struct growth growth;
    struct leadership leadership;
    /* This watch begins before the claim, which lets a standby controller log at once. */
    struct watch next_watch;
    struct chores chores;
    struct parting parting;
};

/* Returns the calls by which the keepers' news reach the supervisor. */
struct keepers_listener observe_keepers(struct supervision *s);

/* Waits for news, for a twentieth of a second at most, and passes them on. */
void observe(struct supervision *s);

/* Reads the task's status and shows its new events. */
void observe_files(struct supervision *s);

void actions_carry_out(struct supervision *s, const struct supervisor_action *action);
/* Warns of a program or an input that has changed. Each start does that by itself. */
void actions_check_inputs(struct supervision *s);

#endif
