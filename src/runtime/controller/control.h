/* control.h - the controller's side of a member: carries out what the decision core says.
 *
 * Messages, requests and time become events of the core; its actions become orders to workers,
 * files in the run directory, and openings of epochs. The whole of it is non-blocking, so that a
 * worker that took over can serve it between its own steps. */
#ifndef RUNTIME_CONTROL_H
#define RUNTIME_CONTROL_H

#include "control_change.h"
#include "control_commit.h"
#include "control_copies.h"
#include "control_end.h"
#include "control_hosts.h"
#include "control_members.h"
#include "control_saved.h"
#include "control_status.h"
#include "control_verify.h"
#include "epoch.h"
#include "service.h"
#include "spawn.h"
#include "waits.h"

/* Its parts belong to the files that these headers are of: others call their functions. */
struct control {
    struct controller *core;
    struct rundir *rundir;
    struct checkpoint_array arrays[ONWARD_MAX_ARRAYS]; /* that the program protects */
    uint32_t array_count;
    struct run_status before; /* the last of the incarnation before; "" for its task: none */
    struct run_told told;     /* what the event log has of this incarnation, and all losses */
    bool started;             /* the core has had EVENT_START */
    struct controller_action opened; /* the newest ACTION_OPEN_EPOCH */
    char cause[CAUSE_BYTES];         /* of the change under way, see epoch.h; "": not known yet */
    char worker_warning[WARNING_BYTES]; /* the newest from a worker; each host has several */
    int64_t request_ns, status_ns;      /* when to look for a request, and write the status, next */
    int64_t busy_ns;                    /* control_stay_awake() */
    bool hosts_changed;                 /* they are not those that the launcher named any more */

    struct control_status status;
    struct control_members members;
    struct control_end end;
    struct planned_change change;
    struct spawns spawns;
    struct attempt attempt; /* at a checkpoint */
    struct control_saved saved;
    struct control_copies copies;
    struct control_verdicts verdicts;
    struct served served;
    struct stand_still stand_still;
};

/* control_open.c */
/* Opens the run directory and the core; member 0, before the first epoch. */
int control_create(struct onward *ow);
/* A worker becomes the controller: the core's state is that of the last opening. */
int control_take_over(struct onward *ow);
void control_destroy(struct onward *ow);

/* control.c */
/* One message of a member; bytes are aligned as a struct message is. */
void control_take(struct onward *ow, const void *bytes, size_t size);
/* Text of a worker's warning, WARNING_BYTES at most; "", and what the one before said, is none. */
void control_take_warning(struct onward *ow, const char *text);
/* Time: requests, deadlines, status. */
void control_tick(struct onward *ow);
/* Something is about to come: so long a dedicated controller looks every millisecond. It drives
 * MPI's progress, and each message of a new connection needs several looks. */
void control_stay_awake(struct onward *ow, int64_t for_ns);
/* Until a dedicated controller looks again. */
int64_t control_pause_ns(const struct onward *ow);
bool control_has_shards(const struct control *control); /* the task has sharded state */

/* In an epoch change: reports of all members by rank of the candidate -> opening and seats. */
void control_decide(struct onward *ow, const struct change_report *reports, int count,
                    struct opening *opening, struct seat *seats);
/* The program's layouts cannot do so many workers: ow->error says why. */
void control_refuse_size(struct onward *ow, uint32_t size);
/* All agreed. before: those of the epoch before. */
void control_opened(struct onward *ow, const struct seats *before);

/* control_request.c: answers the oldest request in the event log. False when there is none. */
bool control_take_request(struct onward *ow);

/* control_act.c */
void control_feed(struct onward *ow, struct controller_event event);
/* To every worker, or to every member. */
void control_order(struct onward *ow, struct message message, bool workers_only);
void control_warn(struct onward *ow, const char *format, ...) __attribute__((format(printf, 2, 3)));
void control_event(struct onward *ow, const char *event, json_t *extra);
/* The same, where the core does not know the newest step yet. */
void control_event_at(struct onward *ow, const char *event, int64_t step, json_t *extra);

#endif
