/* worker_checkpoint.h - a worker's part in a checkpoint: it takes the controller's order, saves its
 * shard, and reports the result. */
#ifndef RUNTIME_WORKER_CHECKPOINT_H
#define RUNTIME_WORKER_CHECKPOINT_H

#include "base/job_step.h"
#include "core/roll.h"
#include "runtime/member/messages.h"

struct saving; /* saving.h */

/* worker_checkpoint.c alone knows the fields. */
struct worker_checkpoint {
    int64_t step; /* the ordered step; -1: none */
    int64_t attempt;
    bool waits;            /* the task stops at this checkpoint, so no further step begins */
    bool leaves;           /* the task then restarts, so the state must stay on the hosts */
    bool is_together;      /* all workers have this order in time, so none waits in a later step */
    int64_t begun_step;    /* the newest step that a program has begun ahead of its worker */
    int64_t hold_until_ns; /* limit of the wait for the task's end after writing; 0: no wait */

    struct saving *saving;  /* the shard being saved in the background; NULL: none */
    struct message message; /* sent to the controller when the saving ends */
    int64_t saving_begin_ns;
    struct checkpoint_shard shards[JOB_STEP_MAX_MEMBER_RANKS];
    uint64_t
        own_lengths[JOB_STEP_MAX_MEMBER_RANKS]; /* in the shards; the states change meanwhile */
    uint64_t saving_bytes;                      /* size of the copy being saved */
    struct checkpoint_array kept_shards;        /* in the newest shard; no slabs if it had none */
};

/* Stops the thread that saves a shard, and waits for it. Call this only at shutdown, when the
 * watchdog bounds the wait. */
void worker_checkpoint_release(struct onward *ow);

/* Records an ORDER_CHECKPOINT, and abandons any save in progress. An order for step -1 only ends
 * the wait behind a checkpoint. */
void worker_checkpoint_order(struct onward *ow, const struct message *order);
/* Drops the previous epoch's order, and stops holding back steps. Call this when an epoch opens. */
void worker_checkpoint_forget(struct onward *ow);
/* Gives up the shard that is being saved, when an epoch opens or another checkpoint is ordered. */
void worker_checkpoint_give_up(struct onward *ow);
/* Holds back steps for a limited time, because the new epoch's checkpoint is about to be
 * ordered. */
void worker_checkpoint_hold(struct onward *ow);
/* Call this if all workers are known to take the due checkpoint. If the task stops behind it, they
 * then begin no step, however long the commit takes. */
void worker_checkpoint_note_together(struct onward *ow);
/* Call this if a program has already begun the next step. The order of a stop at the complete step
 * then comes too late, and the controller orders a later one. */
void worker_checkpoint_note_gone_on(struct onward *ow);

/* Reports a finished save, so that the controller can commit it. */
void worker_checkpoint_report(struct onward *ow);
/* Reports a finished save, and takes the ordered checkpoint if it is due. Call this between
 * steps. Workers with kept shards take it only together, in worker_checkpoint_together. */
void worker_checkpoint(struct onward *ow);
/* Returns what this worker tells the others in a roll call. */
struct roll_pause worker_checkpoint_pause(const struct onward *ow);
/* Collective over the team, once a roll call has found all workers ready. */
void worker_checkpoint_together(struct onward *ow);
bool worker_checkpoint_is_due(const struct onward *ow);
/* Return the step of the ordered checkpoint or -1, and whether the task stops behind it. */
int64_t worker_checkpoint_step(const struct onward *ow);
bool worker_checkpoint_stops(const struct onward *ow);
/* Whether the next step has to wait for the checkpoint. */
bool worker_holds(const struct onward *ow);
/* Describes the shard being saved. Returns zeros if there is none. */
struct run_flight worker_shared_flight(const struct onward *ow);

#endif
