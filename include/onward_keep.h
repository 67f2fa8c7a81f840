/* onward_keep.h - state on demand, in place of protected arrays (doc/developers/kept.md).
 * The program keeps its state itself, in any form and of any size. onward_next calls `save` on one
 * worker, and only for a newcomer or a checkpoint. Such a program never repeats a step:
 * onward_total and onward_once outlast a loss. If all workers are lost, the task goes back to its
 * newest checkpoint. */
#ifndef ONWARD_KEEP_H
#define ONWARD_KEEP_H

#include "onward.h"

enum { ONWARD_MAX_MIRRORS = 63 };

/* What a worker has of a state that is cut into shards of equal size; see onward_keep_shards. */
struct onward_offer {
    uint64_t shard_bytes;
    uint32_t count; /* of all shards, at most 65,536; 0: this worker has none, as a newcomer */
    int32_t own;    /* the shard that this worker owns, or -1 */
    uint32_t mirror_count;
    uint32_t mirrored[ONWARD_MAX_MIRRORS]; /* further shards that it can write */
};

#ifndef ONWARD_WITHOUT_MPI
#ifdef __cplusplus
extern "C" {
#endif

/* The callback of onward_keep. It returns the program's whole state as at least one byte, and sets
 * *size. The bytes must stay valid until onward_next returns. NULL means that saving failed. The
 * callback may call onward_metric, onward_warn and onward_is_for_newcomer, and nothing else of the
 * library. */
typedef const void *onward_save(void *context, size_t *size);

/* In the callback: whether the bytes go to newcomers that begin the next step with this worker. The
 * program may then leave data out, and send them in that step by means of its own. A newcomer that
 * is asked for the whole state before it has those data must kill itself. Local. */
ONWARD_API bool onward_is_for_newcomer(const struct onward *ow);

/* The state that onward_keep gives to a worker. */
struct onward_state {
    const void *bytes; /* valid until onward_next returns; NULL: the task begins at step 0 */
    size_t size;
    bool is_stored;          /* the bytes are from a checkpoint, and not from a living worker */
    struct onward_role role; /* for work before the first onward_next */
};

/* Call onward_keep once, before onward_next. It waits until this member is a worker with the state.
 * If state->bytes is not NULL, load them and call onward_next next. Returns ONWARD_STEP then. Any
 * other result is the end of the task, as from onward_next: call onward_close.
 * Errors: ARGUMENT, ORDER, MEMORY. */
ONWARD_API int onward_keep(struct onward *ow, onward_save *save, void *context,
                           struct onward_state *state);

/* The sum of a program with onward_keep. It has the bits of onward_sum_end:
 *
 *     while ((code = onward_total(ow, ONWARD_FLOAT, length, &role, &total)) == ONWARD_STEP)
 *         for (uint32_t k = role.first; k < role.first + role.count; k++)
 *             onward_sum_add(ow, k, contribution_of(k));
 *
 * ONWARD_STEP asks for the subtasks of *role; after a loss it comes again. The program may leave
 * out the remaining subtasks once onward_ok is false. The role counts only workers that have the
 * state, and has no communicator while a newcomer waits for it.
 * ONWARD_OK gives *total, which is valid until the next onward_total. Do not change it: a worker
 * that missed it gets it from here. After an error only onward_close may follow. */
ONWARD_API int onward_total(struct onward *ow, enum onward_type type, size_t length,
                            struct onward_role *role, const void **total);

/* As onward_total, but the subtasks that the survivors have added outlast a loss. ONWARD_STEP then
 * asks only for missing subtasks: several times on some workers, and perhaps for none on others.
 * So a contribution must depend on nothing but the state and its subtask, and the workers must not
 * communicate while they compute. All workers use the same of the two calls for a total. */
ONWARD_API int onward_total_piecewise(struct onward *ow, enum onward_type type, size_t length,
                                      struct onward_role *role, const void **total);

/* Lets one worker of a program with onward_keep do some work, such as writing a file. All workers
 * call it at the same point. One gets ONWARD_STEP, does the work, and calls again with a result of
 * up to ONWARD_MAX_MESSAGE_BYTES. All then get ONWARD_OK and that result, which is valid until the
 * next call. If that worker is lost, the next one does the work. Announce long work with
 * onward_busy. After an error only onward_close may follow. */
ONWARD_API int onward_once(struct onward *ow, const void **result, size_t *size);

/* The callbacks of onward_keep_shards. The first fills in *offer, which is preset to nothing. The
 * second fills `room` with the shard_bytes of one offered shard. A result of false fails the
 * checkpoint. Both may call what `save` may call, and must not communicate. */
typedef bool onward_offer_shards(void *context, struct onward_offer *offer);
typedef bool onward_write_shard(void *context, uint32_t shard, void *room);

/* Adds shards to the checkpoints of a program with onward_keep, as the rows of the array
 * kept.shards. Each shard is written by its owner, or else by a worker that has a mirror of it.
 * The program itself mirrors its shards, cuts them anew, and reads them from a checkpoint.
 *
 * Workers then leave on request only at a step whose checkpoint is committed, and no worker counts
 * as slow. Call this before onward_keep, or between steps at the same point on all workers.
 * Errors: ARGUMENT. */
ONWARD_API int onward_keep_shards(struct onward *ow, onward_offer_shards *offer,
                                  onward_write_shard *write, void *context);

/* Raises min_workers to the least number of workers in which the program's state fits. Call it at
 * any time. Local. Errors: ARGUMENT. */
ONWARD_API int onward_need_workers(struct onward *ow, int count);

/* Gives up the state of all workers, as when shards are lost. The log gets `text` behind "since".
 * The launcher restarts the task from its newest checkpoint, with new processes. One worker's call
 * is enough. It never returns. */
ONWARD_API void onward_go_back(struct onward *ow, const char *text);

#ifdef __cplusplus
}
#endif
#endif /* ONWARD_WITHOUT_MPI */

#endif
