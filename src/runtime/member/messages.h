/* messages.h - what a worker and the controller say to each other between changes of the lineup. */
#ifndef RUNTIME_MESSAGES_H
#define RUNTIME_MESSAGES_H

#include "core/controller.h"
#include "core/deadlock.h"
#include "core/pace/pace.h"
#include "onward.h"
#include "store/checkpoint/checkpoint.h"
#include "store/rundir/rundir.h"

struct onward;

enum { WARNING_BYTES = 256, NAN_FIRST_LOOK = 1 /* of a worker in its lineup */ };

/* These messages travel on the control communicator. Their fixed size allows one kind of buffer and
 * one bound. */
enum message_kind {
    MESSAGE_REPORT = 1, /* worker: complete_step, metrics; after a change stall_s */
    MESSAGE_SHARD,      /* worker: its shard of step is written; the last hyperslabs follow */
    MESSAGE_SLABS,      /* worker: carries hyperslabs that do not fit in the coming MESSAGE_SHARD */
    MESSAGE_MISSED,     /* worker: the order to checkpoint step came too late */
    MESSAGE_FAILED,     /* worker: its shard could not be written; text */
    MESSAGE_FINAL_DONE, /* worker: its final work is done */
    MESSAGE_ARRAYS,     /* worker 0: descriptions of the protected arrays, behind the message */
    MESSAGE_WARNING,    /* worker: text, for the event log */
    MESSAGE_GIVE_UP,    /* worker: the program ends the task; code, text */
    MESSAGE_COPIED,     /* worker: the ordered copy of step is written, unless code is set */
    ORDER_CHECKPOINT,   /* controller: write the shard when step is complete; code: enum behind */
    ORDER_FINISH,       /* controller: do the final work */
    ORDER_COMPLETE,     /* controller: the task is over; code is its outcome */
    ORDER_SPAWNS,       /* controller: a spawn begins (code 1) or has ended (code 0) */
    ORDER_CHANGE,       /* controller, to one worker: begin a planned change, between steps */
    ORDER_COPY,         /* controller: copy the shard when step is complete, and await the change */
    ORDER_SAVED,        /* controller: the checkpoint of step is committed */
    ORDER_PROGRESS,     /* controller: the service counts step as complete */
    MESSAGE_WAITS,      /* worker: it is blocked on other workers at the point `wait` */
    ORDER_COMPARE,      /* controller: the workers' states differed; compare them soon */
    MESSAGE_OCCUPIED,   /* relay: it has a program, and the seats show it as vacant */
    ORDER_DEAL,         /* controller, to worker 0: pace.deal, and array_count ranges behind it */
    MESSAGE_RESTS,      /* worker 0: no step follows soon, so a checkpoint must be of this one */
    MESSAGE_NAN,      /* worker: nan_arrays after step; text names one; code: NAN_FIRST_LOOK or 0 */
    MESSAGE_HAS_LAST, /* worker: it can write a checkpoint of its own state after the last step */
    MESSAGE_PROGRAM   /* the program's own data, after a struct program_head (service.c) */
};

/* What comes after a checkpoint that was ordered. */
enum behind {
    BEHIND_STEPS,
    BEHIND_STOP, /* the task stops or workers leave, so no step may begin meanwhile */
    BEHIND_START /* the task stops, and the launcher restarts it at once */
};

/* The most hyperslabs in one message, and in one shard. */
enum { SHARDS_ENTRIES_AT_ONCE = 200, SHARDS_MAX_ENTRIES = ONWARD_MAX_ARRAYS * ONWARD_MAX_SLABS };

/* A rank's own state in a checkpoint. These follow a MESSAGE_SHARD in place of hyperslabs. */
struct rank_shard {
    uint64_t rank, length;
    struct checkpoint_shard shard;
};

struct message {
    uint32_t kind, member;
    int64_t epoch, step;
    int64_t uncounted; /* how many of the sender's newest steps do not count yet (marks.h) */
    int64_t attempt;   /* number of the checkpoint order; answers to other orders are ignored */
    double cost_s;     /* how long the checkpoint held up the step */
    double took_s;     /* how long writing the shard took */
    double stall_s;
    uint64_t state_sum;       /* with a shard: checksum of all replicated state; 0: not known */
    uint64_t nan_arrays;      /* by nan_bit; with a shard only if is_looked_at */
    struct run_copies copies; /* in a report */
    struct run_flight partner, shared; /* in a report: the worker's transfers in progress */
    struct checkpoint_shard shard;
    struct pace_sample pace;    /* in a report: the times of the steps since the one before */
    struct program_needs needs; /* in a report */
    uint32_t metric_count, array_count, slab_count, rank_count;
    uint32_t slab_first; /* number of hyperslabs sent in earlier messages */
    struct run_metric metrics[RUNDIR_METRICS];
    int32_t code;
    bool is_last; /* in a report: the task has no step after `step` */
    bool is_looked_at;
    struct wait_point wait;
    char text[WARNING_BYTES];
};

/* worker/worker.c */
/* Sends a message to the controller, which may be this member. Returns false if a loss or too many
 * pending messages prevented the send. */
bool worker_send(struct onward *ow, struct message *message);
bool worker_send_bytes(struct onward *ow, const void *bytes, size_t size);
void worker_report(struct onward *ow);
/* Both functions send a warning to the event log. worker_note_warning defers it to the next poll or
 * change; worker_warn sends it at once. */
void worker_note_warning(struct onward *ow, const char *text);
void worker_warn(struct onward *ow, const char *text);
/* Handles an order from the controller. */
void worker_take_order(struct onward *ow, const struct message *message);

#endif
