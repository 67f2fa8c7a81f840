/* kept.h - state that the program keeps itself, and hands out only on demand (onward_keep).
 *
 * The library has no copy to go back to, so such a worker only moves forward. Its progress is a
 * count of rounds. A round is a call in which all workers meet: onward_total or onward_once. A
 * holder is a worker that has the state. A newcomer has a role, and waits for the state.
 *
 * No worker can end round r + 1 before all have ended round r. So after a loss a holder is at most
 * one round behind, and another holder still has the result that it missed. runtime/roll_call.h
 * finds that out. */
#ifndef RUNTIME_KEPT_H
#define RUNTIME_KEPT_H

#include "base/pages.h"
#include "core/roll.h"
#include "onward_keep.h"
#include "runtime/member/handle.h"

/* A result that no later exchange can have overwritten, whatever lineup it is from. */
enum { KEPT_ANY_LINEUP = -1 };

/* How far a program is. A resident program has this struct in its own memory, where the next relay
 * finds it. python/onward/_runtime/wire.py has the same fields. */
struct kept_place {
    int64_t round;       /* the round to do, from 1; 0: the program lacks the state */
    int64_t step;        /* complete steps */
    int64_t step_round;  /* the round with which the running step began; 0: between two steps */
    int64_t is_finished; /* the program has called onward_finish */
    int64_t has_turn;    /* the program does the work of onward_once */
    int64_t lineup;      /* in which the holders last agreed on their round */
    /* The result of the round before. It is a total, or else it is in `result`. */
    int64_t result_lineup; /* the lineup that summed it, or KEPT_ANY_LINEUP; 0: there is none */
    int64_t result_bytes;
    unsigned char result[ONWARD_MAX_MESSAGE_BYTES];
    int64_t has_shards;              /* this program or another has called onward_keep_shards */
    int64_t least_workers;           /* of a resident program's onward_need_workers; 0: no call */
    int64_t shares_saving;           /* of onward_share_saving */
    int64_t saver_rank, saver_count; /* for onward_saver; a count of 0: the whole state is wanted */
    int64_t rejoins; /* A resident program that is outdated in this call joins as a newcomer. */
    /* The newest round before which a newcomer has got the state, or the subtasks were dealt anew.
     * All holders that begin a step with that round know it, so their programs can meet then. */
    int64_t meeting_round;
};

/* A value of `rejoins`: the program cannot catch up after all, and ends itself. */
enum { KEPT_LEAVES = 2 };

/* Where a state belongs. Checkpoints store these three numbers. */
struct kept_origin {
    int64_t round, step, is_finished;
};

/* A state that this member has received or read, for a program that lacks one. */
struct kept_arrival {
    struct kept_origin origin; /* round 0: nothing has arrived */
    struct pages_file file;    /* holds no memory if the task begins with the initial values */
    size_t bytes;
    bool is_stored;
    bool has_shards; /* the checkpoint has shards beside this state */
};

struct kept {
    onward_save *save;
    /* Returns the memory of the newest total, with room for `bytes` and its content unchanged. */
    void *(*find_total)(void *context, size_t bytes);
    void *context, *total_context;
    struct kept_place *place; /* own_place, or that of a relay's program */
    struct kept_place own_place;
    void *own_total;
    size_t own_total_bytes;
    struct kept_arrival arrival;
    int64_t arrived_step;     /* of the newest state that came from elsewhere */
    struct kept_origin saved; /* an array of the checkpoint that is being written */
    void *lent;               /* a second mapping of the state that is being written, or NULL */
    size_t lent_bytes;

    /* What the newest roll call of this lineup found: */
    struct roll_verdict verdict;
    int *holders; /* their ranks in the team, then those of the newcomers */
    uint32_t holder_count, holder_index;
    bool is_agreed; /* all holders are in the same round */
    bool has_newcomers;
    bool is_for_newcomer; /* `save` is being called for a roll call */
    bool is_summing;      /* the program computes its subtasks for onward_total */
};

enum { KEPT_ARRAY_COUNT = 2 }; /* kept.shards and then kept.tail may follow these */

struct kept_arrays {
    struct checkpoint_array arrays[KEPT_ARRAY_COUNT + 2];
    uint32_t count;
    uint64_t layout; /* has to be equal on all workers */
};

/* Makes ow->kept. Errors: ORDER, MEMORY. */
int kept_create(struct onward *ow, onward_save *save, void *context);
void kept_release(struct onward *ow);
/* Lets a relay use the place of its program. NULL: the relay has no program. */
void kept_use_place(struct onward *ow, struct kept_place *place);

/* Returns the program's complete steps, or -1 if it lacks the state. */
int64_t kept_step(const struct onward *ow);
/* Returns whether the program can save its state now. */
bool kept_is_between_steps(const struct onward *ow);
/* Returns whether the program has just got a state from a living worker, and has a step to do. That
 * state may lack data until then; see onward_is_for_newcomer. */
bool kept_may_lack_data(const struct onward *ow);
/* Returns the program's state, or NULL. Call this only between two steps. */
const void *kept_save(struct onward *ow, size_t *bytes);
struct kept_origin kept_origin(const struct onward *ow);

/* Makes room for a state in ow->kept->arrival. Returns NULL if memory is short. */
void *kept_expect(struct onward *ow, size_t bytes);
void kept_drop_arrival(struct onward *ow);
/* Reads a checkpoint into the arrival. Shards are not read, but worker `rank` of `size` verifies
 * its share of their files. Has the errors of checkpoint_read. */
int kept_read_checkpoint(struct onward *ow, int64_t step, uint32_t rank, uint32_t size);
struct checkpoint_array kept_describe_shards(uint64_t count, uint64_t shard_bytes);
/* Returns whether a checkpoint needs this worker's state. */
bool kept_is_saver(const struct onward *ow);
/* Describes this worker's file of a checkpoint. With has_shards the caller fills in
 * arrays[KEPT_ARRAY_COUNT]. Call kept_return_lent once the file is written. */
int kept_make_arrays(struct onward *ow, bool has_shards, struct kept_arrays *made,
                     struct error *error);
void kept_return_lent(struct onward *ow);

#endif
