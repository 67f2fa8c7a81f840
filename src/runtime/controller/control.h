/* control.h - the controller's side of a member: carries out what the decision core says.
 *
 * Messages, requests and time become events of the core; its actions become orders to workers,
 * files in the run directory, and openings of epochs. The whole of it is non-blocking, so that a
 * worker that took over can serve it between its own steps. */
#ifndef RUNTIME_CONTROL_H
#define RUNTIME_CONTROL_H

#include "base/message.h"
#include "runtime/controller/control_calls.h"
#include "runtime/controller/control_change.h"
#include "runtime/controller/control_commit.h"
#include "runtime/controller/control_copies.h"
#include "runtime/controller/control_end.h"
#include "runtime/controller/control_hosts.h"
#include "runtime/controller/control_members.h"
#include "runtime/controller/control_nan.h"
#include "runtime/controller/control_pace.h"
#include "runtime/controller/control_saved.h"
#include "runtime/controller/control_signal.h"
#include "runtime/controller/control_status.h"
#include "runtime/controller/control_verify.h"
#include "runtime/controller/epoch.h"
#include "runtime/controller/service.h"
#include "runtime/controller/spawn.h"
#include "runtime/controller/waits.h"

struct control_timers {
    int64_t request_ns; /* when to poll for a request next */
    int64_t status_ns;  /* when to write the status next */
    int64_t busy_ns;    /* the controller polls quickly until then */
};

/* Each nested struct is private to the module that declares it. Other files call that module's
 * functions. */
struct control {
    struct controller *core;
    struct rundir *rundir;
    struct inputs *inputs; /* of the first controller without a launcher; else NULL */
    struct checkpoint_array arrays[ONWARD_MAX_ARRAYS]; /* the program's protected arrays */
    uint32_t array_count;
    /* The previous incarnation's last status. before.task is "" if there is none. */
    struct run_status before;
    struct run_told told; /* the losses and the epoch that are already logged */
    bool has_told_origin;
    bool started;                    /* the core has had EVENT_START */
    struct controller_action opened; /* the newest ACTION_OPEN_EPOCH or ACTION_WAIT */
    char cause[CAUSE_BYTES];         /* cause of the current change (epoch.h); "": not known yet */
    /* The newest warning from a worker. The workers of a host may all send the same one. */
    char worker_warning[WARNING_BYTES];
    struct control_timers timers;
    int64_t fed_us;                  /* when the core got its last event */
    int64_t resumed_us;              /* when its newest long pause ended; 0: it had none */
    struct {                         /* the hosts */
        json_t *host_index;          /* made by control_index_hosts() */
        bool hosts_changed;          /* the hosts differ from the launcher's list */
        uint32_t dropped_host_count; /* the lost hosts that control_drop_lost_hosts has seen */
        bool had_several_hosts;      /* an earlier host list had more than one host */
    };

    struct control_calls calls;
    struct control_status status;
    struct control_members members;
    struct control_end end;
    struct planned_change change;
    struct spawns spawns;
    struct attempt attempt; /* the newest checkpoint attempt */
    struct control_nan nan;
    struct control_signal signal;
    struct control_saved saved;
    struct control_copies copies;
    struct lineup_sizes avoided_sizes; /* by the program, as of the newest change */
    struct control_verdicts verdicts;
    struct control_pace pace;
    struct served served;
    struct stand_still stand_still;
};

/* control_open.c */
enum { CLAIM_LIMIT_S = 3600 }; /* the longest wait for the launcher's claim */
/* Opens the run directory and the core. Member 0 calls this before the first epoch. */
int control_create(struct onward *ow);
/* Without a launcher, says whether the first lineup has found the state of an earlier run. */
void control_tell_origin(struct onward *ow);
/* Makes this member the controller, with the core's state from the last opening. */
int control_take_over(struct onward *ow);
void control_destroy(struct onward *ow);

/* control.c */
/* Handles one message from a member. bytes must be aligned for a struct message. */
void control_take(struct onward *ow, const void *bytes, size_t size);
/* Logs a worker's warning of at most WARNING_BYTES, unless it is empty or repeats the previous
 * one. */
void control_take_warning(struct onward *ow, const char *text);
/* Does the periodic work: takes requests, checks deadlines and writes the status. */
void control_tick(struct onward *ow);
/* Makes a dedicated controller poll every millisecond for for_ns, because a message is expected.
 * Polling drives MPI's progress, and each message on a new connection needs several polls. */
void control_stay_awake(struct onward *ow, int64_t for_ns);
/* Returns how long a dedicated controller sleeps before its next poll. */
int64_t control_pause_ns(const struct onward *ow);
int64_t control_step_count(const struct onward *ow);    /* as lowered by onward_finish */
bool control_has_shards(const struct control *control); /* the task has sharded state */

/* Decides the opening and the seats in an epoch change. reports has one entry per member, by rank
 * in the candidate communicator. */
void control_decide(struct onward *ow, const struct change_report *reports, int count,
                    struct opening *opening, struct seat *seats);
/* Tells the core that the program's layouts reject `size` workers. ow->error holds the reason. */
void control_refuse_size(struct onward *ow, uint32_t size);
/* Tells the core that all members agreed to the opening, and records the new epoch in the run
 * directory. `before` holds the previous epoch's seats. */
void control_opened(struct onward *ow, const struct seats *before);

/* Records in the run directory that the members wait for programs, without an epoch. */
void control_waits(struct onward *ow, const struct seats *before);

/* control_request.c: handles the oldest request and logs the answer. False if none was read. */
bool control_take_request(struct onward *ow);
/* Repeats the requests that the lost controller has accepted since the lineup opened. */
void control_inherit_requests(struct onward *ow);
void control_stop_for_signal(struct onward *ow);

/* control_act.c */
void control_feed(struct onward *ow, struct controller_event event);
/* Sends an order to every member; with workers_only, just to the workers. */
void control_order(struct onward *ow, struct message message, bool workers_only);
void control_warn(struct onward *ow, const char *format, ...) __attribute__((format(printf, 2, 3)));
void control_tell(struct onward *ow, const struct user_message *message);

#endif
