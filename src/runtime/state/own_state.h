/* own_state.h - each rank's own state, of any and changing size, in a task with fixed ranks.
 *
 * The state is the task's only array: bytes, sharded and ragged (checkpoint_ragged.h). Copies and
 * checkpoints treat it as any shard. A step does not keep the part up to date. Instead onward_next
 * returns OWN_STATE_WANTED when a copy or checkpoint is due; the caller fills the part, and calls
 * onward_next again. The lineup never changes after the first.
 *
 * A worker has one *part* for each rank that it serves (served.h), in the order of those ranks. */
#ifndef RUNTIME_OWN_STATE_H
#define RUNTIME_OWN_STATE_H

#include "base/background.h"
#include "runtime/member/handle.h"
#include "store/io/image_place.h"

enum { OWN_STATE_WANTED = ONWARD_FINISH + 1 };

/* A part that the caller lends, in a file that becomes the copy. */
struct own_loan {
    void *bytes;
    uint64_t size;
    struct image_place file;
    int64_t filling_ns; /* for which the training has stood still */
    int64_t filled_ns;  /* when it went on */
    bool is_shard; /* The file lies in the run directory, and becomes the checkpoint's shard. */
    /* These two are the same for all workers. */
    bool gets_no_copy;
    bool is_large; /* A checkpoint reads the bytes in place, while worker_shared_flight names it. */
};

/* The mapped file with a lent state's restored part: a local copy, or a scratch file. */
struct own_file {
    int fd;
    char *base; /* NULL: no file */
    uint64_t offset, size;
};

struct own_part {
    uint32_t rank;
    struct own_loan loan;
    struct checkpoint_array array; /* describes the loan */
    struct onward_slab slab;
    struct own_file restored;
    void *incoming; /* the bytes that a restore brings; NULL: none so far */
};

/* One of the shards that this worker writes for a copy or checkpoint, in a task of any kind. */
struct own_shard {
    uint32_t index, count;
    const struct checkpoint_array *arrays;
    const struct own_loan *loan; /* NULL unless the state is lent */
};

/* A worker's place in a lineup, and the step that its parts have. */
struct own_lineup {
    const struct seats *seats;
    MPI_Comm comm; /* of the workers */
    int32_t worker;
    int64_t step;
    bool is_restored;
    bool lacks_parts; /* The restore has failed on this worker. */
};

/* A large lent state comes in two rounds, so that the ranks can start while it travels. All workers
 * call this between the rounds, and own_state_restored_file then has the first bytes of each part.
 * The change may still end with another state, or with none. */
typedef void own_preview(void *context, const struct own_lineup *lineup);

/* own_state.c alone knows the fields. */
struct own_state {
    int64_t step;          /* whose state the part holds; -1: none */
    uint64_t room_bytes;   /* of the part's buffer, once it has grown */
    uint64_t filled_bytes; /* of that buffer, by the filling or the restore before */
    int64_t begin_ns, filling_ns;
    bool may_be_put_off; /* This filling serves only a copy. */
    bool lacks_pages;    /* The newest filling has only measured the part. */
    bool is_reserving;
    struct background_task reserving;
    bool is_lent;                /* the caller owns the bytes; see own_state_declare_lent */
    bool has_last;               /* see own_state_keep_last */
    int64_t passed_step;         /* the step whose state the caller cannot give; -1: none */
    int64_t refused_incarnation; /* copies of this incarnation and earlier ones are not restored */
    struct own_loan loan;        /* the newest */
    own_preview *preview;        /* NULL once it has been called */
    void *preview_context;
    bool is_in_first_round;
    struct own_part *parts;
    uint32_t part_count, ranks_on_host;
};

int own_state_declare(struct onward *ow);
/* For a member whose state lies in another process. onward_next returns OWN_STATE_WANTED before
 * every step, and before it has waited for any other worker. The caller answers with own_state_lend
 * or own_state_pass, and all workers must answer alike. */
int own_state_declare_lent(struct onward *ow, int64_t refused_incarnation, own_preview *preview,
                           void *context);
bool own_state_is_used(const struct onward *ow);
/* Makes the parts of that worker of a new lineup, without any bytes. Errors: MEMORY. */
int own_state_lay_out(struct onward *ow, const struct seats *seats, int32_t worker);
void own_state_release(struct onward *ow);
uint32_t own_state_ranks_on_host(const struct onward *ow);

/* A worker without such a state has one shard. */
uint32_t own_state_shard_count(const struct onward *ow);
struct own_shard own_state_shard(const struct onward *ow, uint32_t part);
/* Calls `job` for each index below `count`, in several threads if HDF5 allows that. */
int own_state_share_out(uint32_t count, background_job *job, void *context, struct error *error);
/* The same for each shard. */
int own_state_for_each(const struct onward *ow, background_job *job, void *context,
                       struct error *error);

/* Returns whether onward_next has to ask for the state of complete_step. */
bool own_state_is_wanted(const struct onward *ow, bool is_checkpoint_due);
/* Returns whether nothing can be saved at complete_step. */
bool own_state_is_absent(const struct onward *ow);
bool own_state_refuses(const struct onward *ow, int64_t incarnation);
/* Returns the most steps of step_ns that may lie before the next copy. */
int64_t own_state_longest_interval(const struct onward *ow, int64_t step_ns);
/* Returns the newest loan, which has no bytes before the first; NULL unless the state is lent. */
const struct own_loan *own_state_loan(const struct onward *ow);
/* Returns whether the program has left its loop, so that no copy can be made any more. */
bool own_state_is_gone(const struct onward *ow);

/* Returns the part that the first lineup has restored, or NULL if the task begins anew. */
const void *own_state_restored(struct onward *ow, uint64_t *size);
/* The same for a lent state. The file is valid until own_state_drop_restored. */
const struct own_file *own_state_restored_file(const struct onward *ow, uint32_t part);
void own_state_drop_restored(struct onward *ow);

/* These fill the part, with at least one byte. A filling for a copy that needs many new pages only
 * measures the part. A thread then reserves them, and the copy is put off. Errors: MEMORY. */
void own_state_begin(struct onward *ow, bool is_for_checkpoint);
int own_state_add(struct onward *ow, const void *bytes, uint64_t size);
void own_state_end(struct onward *ow);
/* The answer changes only by a filling, and by own_state_look_for_pages. */
bool own_state_lacks_pages(const struct onward *ow);
void own_state_look_for_pages(struct onward *ow);
/* Lend all parts, in order. The bytes must stay until onward_next has returned ONWARD_STEP. */
void own_state_lend(struct onward *ow, uint32_t part, const struct own_loan *loan);
/* A copy that is due follows the next step, and a checkpoint is ordered again. */
void own_state_pass(struct onward *ow);
/* Call this before onward_finish, if the parts have the state of complete_step. It then stays
 * present for a last checkpoint. */
void own_state_keep_last(struct onward *ow);
/* Call this in a step of a lent state. The next onward_next then completes `step`, and the steps
 * before it count as passed. All workers must skip alike. */
void own_state_skip_to(struct onward *ow, int64_t step);
/* Returns how long the newest filling took; 0 in a task without such a state. */
int64_t own_state_filling_ns(const struct onward *ow);

/* Returns whether a restore of so many bytes for each worker begins with a first round. */
bool own_state_begin_first_round(struct onward *ow, uint64_t worker_bytes);
/* `lineup` has a worker of -1 in a member without a role. */
void own_state_end_first_round(struct onward *ow, const struct own_lineup *lineup);
/* Returns how many bytes this round brings of a part with that length. */
uint64_t own_state_round_bytes(const struct onward *ow, uint64_t length);

/* In a restore each part may have a thread of its own. */

/* Returns the part of a rank, or NULL if another worker serves that rank. */
struct own_part *own_state_find(const struct onward *ow, uint32_t rank);
/* Gives the part an incoming buffer of so many bytes. Errors: MEMORY. */
int own_state_expect(struct onward *ow, struct own_part *part, uint64_t size, struct error *error);
/* Takes a lent state's incoming part from where it lies in a file. `fd` is only borrowed. */
int own_state_map(struct own_part *part, int fd, uint64_t offset, uint64_t size,
                  struct error *error);
int own_state_read_checkpoint(struct onward *ow, int64_t step);
/* Estimates the size of all ranks' stored states, for the time limit of a restore. */
uint64_t own_state_stored_bytes(const struct onward *ow);

#endif
