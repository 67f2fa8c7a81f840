/* control_commit.h - the controller's part in shared checkpoints. The controller orders them,
 * collects the shards, commits them, and removes old ones. */
#ifndef RUNTIME_CONTROL_COMMIT_H
#define RUNTIME_CONTROL_COMMIT_H

#include "store/checkpoint/checkpoint.h"
#include "store/rundir/rundir.h"

struct commit; /* control_commit.c */
struct message;
struct onward;
struct rank_shard;

/* A worker's report on its part of the checkpoint. */
struct worker_shard {
    struct checkpoint_shard shard;
    struct checkpoint_slab *slabs; /* what the shard holds of sharded arrays */
    uint32_t slab_count;
    struct run_copies copies;
    struct run_flight partner, shared; /* transfers in progress, from the newest report */
};

/* The newest attempt at a checkpoint; control_commit.c alone knows the fields. */
struct attempt {
    int64_t number; /* the same step may be ordered again; 0: none was ordered yet */
    int64_t step;
    int64_t room_number;   /* the newest attempt that room was made for */
    bool is_put_off;       /* the workers are told once `commit` has ended */
    struct commit *commit; /* the running commit, perhaps of an earlier attempt; or NULL */
    /* Cached list of the checkpoints on disk. While a commit runs, its thread owns the list. */
    struct checkpoint_listing *listed;
    struct worker_shard *shards; /* by rank */
    uint32_t shard_count;        /* capacity of shards */
    int64_t epoch;               /* the epoch that shards belongs to */
    struct rank_shard *ranks;    /* by fixed rank, if these have their own states; or NULL */
    struct run_metric metrics[RUNDIR_METRICS]; /* sent with the shard of rank 0 */
    uint32_t metric_count;
    int64_t sum_number; /* the attempt whose first shard gave state_sum */
    uint64_t state_sum;
    int64_t differing_number; /* the newest attempt whose shards had different sums */
};

/* Allocates shard records for the `size` workers of a new epoch, and drops the old records. */
void control_make_shards(struct onward *ow, uint32_t size, int64_t epoch);
/* The first function records the transfers in progress from a worker's report. The second adds the
 * totals of all workers to the status. */
void control_take_flights(struct onward *ow, const struct message *message);
void control_fill_flights(const struct onward *ow, struct run_status *status);
/* Returns whether a worker's message answers the newest checkpoint order. The same step may be
 * ordered again, for example after another worker's write error. */
bool control_is_of_attempt(const struct onward *ow, const struct message *message);
/* Records that a worker has written its shard. The shard's hyperslabs follow the message. */
void control_take_shard(struct onward *ow, const struct message *message, size_t size);
/* Records the hyperslabs that follow the message. Returns false if they do not belong to the
 * awaited shard. */
bool control_take_slabs(struct onward *ow, const struct message *message, size_t size);
/* Removes the leftovers of earlier attempts and orders the workers to write. The last checkpoint
 * first waits until nothing else is in progress. */
void control_order_checkpoint(struct onward *ow, int64_t step);
/* Cancels a checkpoint order that was put off. Call this when the core abandons a checkpoint. */
void control_abandon_checkpoint(struct onward *ow);
/* control_commit starts writing the master file once all shards of the step exist.
 * control_look_at_commit polls for the result. */
void control_commit(struct onward *ow, int64_t step);
void control_look_at_commit(struct onward *ow);
/* Tells the core of a newly committed checkpoint during a change, when no tick runs. Removal of the
 * checkpoints that it replaces then begins. The call does not wait. */
void control_settle_commit(struct onward *ow);
/* Removes checkpoints older than those to keep, if `code` says that this step's checkpoint failed
 * for lack of space. A kill between a commit and its cleanup leaves one checkpoint too many. On a
 * full disk no later commit would remove it. The removal runs once per attempt, although every
 * worker may report the full disk. */
void control_make_room(struct onward *ow, int code, int64_t step);
/* Waits for the running commit when the controller ends. */
void control_release_commit(struct onward *ow);

#endif
