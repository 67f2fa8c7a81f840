/* worker.h - a worker's data, and its exchange of reports and orders with the controller. */
#ifndef RUNTIME_WORKER_H
#define RUNTIME_WORKER_H

#include "runtime/member/bell.h"
#include "runtime/member/messages.h"
#include "runtime/worker/deal.h"
#include "runtime/worker/delay.h"
#include "runtime/worker/ending.h"
#include "runtime/worker/kept_shards.h"
#include "runtime/worker/nan_look.h"
#include "runtime/worker/pieces.h"
#include "runtime/worker/speed.h"
#include "runtime/worker/step_errors.h"
#include "runtime/worker/sums.h"
#include "runtime/worker/turns.h"
#include "runtime/worker/worker_checkpoint.h"

/* Data and timers for messages to the controller. Only worker.c uses the fields. */
struct telling {
    char warning[WARNING_BYTES]; /* for the event log; "": none */
    struct run_metric metrics[RUNDIR_METRICS];
    uint32_t metric_count;
    int64_t poll_ns, report_ns; /* when the next poll and the next report are due */
    int64_t awaited_step;       /* the step reported when this worker began to wait; -1: none */
};

/* Each nested struct is private to the module that declares it. Other files call that module's
 * functions. */
struct worker {
    struct telling telling;
    struct bell bell;
    struct sums sums;
    struct speed speed;
    struct deal deal;
    struct delay delay;
    struct nan_look nan;
    struct turns turns;
    struct pieces pieces;
    struct ending ending;
    struct step_errors errors;
    struct worker_checkpoint checkpoint;
    struct kept_shards shards;
    bool has_left; /* MPI is not called any more, see onward_close */
};

/* Looks for messages and for a change, at most a thousand times a second. */
void worker_poll(struct onward *ow);
/* Does the same between two steps, where a plain worker looks less often. */
void worker_poll_after_step(struct onward *ow);
/* Sleeps for at most pause_ns, in whole milliseconds. If the member's bell rings, it looks for a
 * change without pause for a millisecond. */
void worker_sleep(struct onward *ow, int64_t pause_ns);
/* Records the time of the newest complete step. A later stall is measured from this time. */
void worker_note_step(struct onward *ow);
/* Does the same for a step that this worker has just completed, and records its times. */
void worker_note_complete(struct onward *ow);
/* Forgets the previous epoch's orders and unfinished work. */
void worker_forget_epoch(struct onward *ow);
/* Sends the controller the first report of an epoch. Worker 0 also describes the arrays. */
void worker_begin_epoch(struct onward *ow);
/* Sends the descriptions of the arrays of the next checkpoints to the controller. */
void worker_describe(struct onward *ow, const struct checkpoint_array *arrays, uint32_t count);
/* Reports at once that this worker has completed every step and is waiting. */
void worker_report_waiting(struct onward *ow);
void worker_add_metrics(const struct onward *ow, struct message *message);

/* Returns the unsent warning, or "". A change carries it to the controller. */
const char *worker_warning(const struct onward *ow);
void worker_forget_warning(struct onward *ow);

#endif
