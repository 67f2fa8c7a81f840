/* worker_checkpoint.c - a worker's part in a checkpoint in the run directory.
 *
 * After the ordered step, the worker copies its shard to the node-local directory and goes on. A
 * thread writes that copy to the run directory (saving.h). Between steps the worker reports a
 * finished save to the controller, which commits. The worker writes the shard itself if the copy
 * does not fit or the task is stopping. A stopping task begins no further step.
 *
 * An abandoned save may stay in a write or sync for any time, and no step waits for it. New orders
 * fail meanwhile, and the controller orders again later. If no step follows, the order waits
 * instead. */
#include "runtime/worker/worker_checkpoint.h"

#include <stdio.h>

#include "runtime/member/fault.h"
#include "runtime/state/copies.h"
#include "runtime/state/host_room.h"
#include "runtime/state/kept.h"
#include "runtime/state/own_state.h"
#include "runtime/state/saving.h"
#include "runtime/state/shards.h"
#include "runtime/state/slots.h"
#include "runtime/verify/verify.h"
#include "runtime/worker/worker.h"

/* The longest time for which a worker holds back its next step. Another worker may have begun that
 * step before the order came, and would wait there for this worker. */
enum { HOLD_NS = 1000000000 };
/* Workers that know that all of them hold do so until the controller releases them. This limit only
 * covers a lost message. */
static const int64_t halt_ns = 600 * (int64_t)1000000000;
/* This epoch marks an abandoned save, whose outcome is not reported. */
enum { NO_EPOCH = -1 };

static double seconds_since(int64_t begin_ns)
{
    return (double)(clock_ns() - begin_ns) / 1e9;
}

static uint32_t list_kept_slabs(const struct onward *ow, struct checkpoint_slab *slabs)
{
    const struct checkpoint_array *array = &ow->worker->checkpoint.kept_shards;
    for (uint32_t i = 0; i < array->slab_count; i++)
        slabs[i] =
            (struct checkpoint_slab){KEPT_ARRAY_COUNT, (uint32_t)ow->role.rank, array->slabs[i]};
    return array->slab_count;
}

/* Sends one message with the hyperslabs from slab_first on. Returns false if sending fails. */
static bool tell_slabs(struct onward *ow, struct message *message)
{
    static struct {
        struct message message;
        struct checkpoint_slab slabs[SHARDS_ENTRIES_AT_ONCE];
    } sent;
    _Static_assert(sizeof sent <= TRANSPORT_MAX_MESSAGE_BYTES,
                   "a shard and its slabs are a message");
    _Static_assert(SHARDS_MAX_ENTRIES / SHARDS_ENTRIES_AT_ONCE < TRANSPORT_SEND_SLOTS / 4 * 3,
                   "all slabs are under way at once, and leave room for others");
    message->slab_count =
        ow->kept ? list_kept_slabs(ow, sent.slabs)
                 : shards_entries(ow, (uint32_t)ow->role.rank, message->slab_first, sent.slabs);
    message->kind = message->slab_count < SHARDS_ENTRIES_AT_ONCE ? MESSAGE_SHARD : MESSAGE_SLABS;
    sent.message = *message;
    return worker_send_bytes(ow, &sent,
                             sizeof sent.message + message->slab_count * sizeof *sent.slabs);
}

/* Sends the one message that ranks with their own states need. */
static bool tell_ranks(struct onward *ow, struct message *message)
{
    static struct {
        struct message message;
        struct rank_shard ranks[JOB_STEP_MAX_MEMBER_RANKS];
    } sent;
    _Static_assert(sizeof sent <= TRANSPORT_MAX_MESSAGE_BYTES, "a member's ranks are a message");
    _Static_assert((int)JOB_STEP_MAX_RANKS <= (int)CHECKPOINT_MAX_SHARDS, "each rank is a shard");
    const struct worker_checkpoint *checkpoint = &ow->worker->checkpoint;
    message->kind = MESSAGE_SHARD;
    message->rank_count = own_state_shard_count(ow);
    for (uint32_t i = 0; i < message->rank_count; i++)
        sent.ranks[i] = (struct rank_shard){own_state_shard(ow, i).index,
                                            checkpoint->own_lengths[i], checkpoint->shards[i]};
    sent.message = *message;
    return worker_send_bytes(ow, &sent,
                             sizeof sent.message + message->rank_count * sizeof *sent.ranks);
}

/* Sends all hyperslabs. The last message tells the controller that the shard is written. */
static int tell_shard(struct onward *ow, struct message *message, struct error *error)
{
    message->member = ow->member;
    message->epoch = ow->role.epoch;
    message->shard = ow->worker->checkpoint.shards[0];
    nan_look_end_shard(ow, message);
    do {
        if (!(own_state_is_used(ow) ? tell_ranks : tell_slabs)(ow, message))
            return error_set(error, ONWARD_ERR_LIMIT, "too many messages are under way");
        message->slab_first += message->slab_count;
    } while (message->kind == MESSAGE_SLABS);
    return ONWARD_OK;
}

/* Tells the controller whether this worker's shard was written. */
static void tell_end(struct onward *ow, struct message *message, int code, struct error *error)
{
    message->code = code;
    if (code == ONWARD_OK)
        code = tell_shard(ow, message, error);
    if (code == ONWARD_OK)
        return;
    message->kind = MESSAGE_FAILED;
    message->code = code;
    snprintf(message->text, sizeof message->text, "%.255s", error->text);
    worker_send(ow, message);
}

static void free_kept(struct onward *ow)
{
    kept_shards_free(ow);
    kept_return_lent(ow);
}

void worker_checkpoint_release(struct onward *ow)
{
    struct error error;
    if (!ow->worker->checkpoint.saving)
        return;
    saving_give_up(ow->worker->checkpoint.saving);
    saving_end(ow->worker->checkpoint.saving, ow->worker->checkpoint.shards, &error);
    ow->worker->checkpoint.saving = NULL;
    ow->worker->checkpoint.saving_bytes = 0;
    free_kept(ow);
}

struct run_flight worker_shared_flight(const struct onward *ow)
{
    return ow->worker->checkpoint.saving ? (struct run_flight){ow->worker->checkpoint.message.step,
                                                               ow->worker->checkpoint.saving_bytes}
                                         : (struct run_flight){0};
}

/* The thread is not joined here, because a slow disk would then delay a change or a step. */
void worker_checkpoint_give_up(struct onward *ow)
{
    if (!ow->worker->checkpoint.saving)
        return;
    saving_give_up(ow->worker->checkpoint.saving);
    ow->worker->checkpoint.message.epoch = NO_EPOCH;
}

void worker_checkpoint_order(struct onward *ow, const struct message *order)
{
    struct worker_checkpoint *checkpoint = &ow->worker->checkpoint;
    worker_checkpoint_give_up(ow); /* the core waits for only one checkpoint at a time */
    checkpoint->step = order->step;
    checkpoint->attempt = order->attempt;
    checkpoint->hold_until_ns = order->step < 0 ? 0 : checkpoint->hold_until_ns;
    checkpoint->is_together = false;
    checkpoint->waits = order->code != BEHIND_STEPS;
    checkpoint->leaves = order->code == BEHIND_START;
}

void worker_checkpoint_forget(struct onward *ow)
{
    ow->worker->checkpoint.step = -1;
    ow->worker->checkpoint.hold_until_ns = 0;
}

void worker_checkpoint_report(struct onward *ow)
{
    struct error error = {0};
    if (!ow->worker->checkpoint.saving || !saving_is_done(ow->worker->checkpoint.saving))
        return;
    struct message message = ow->worker->checkpoint.message;
    int code = saving_end(ow->worker->checkpoint.saving, ow->worker->checkpoint.shards, &error);
    ow->worker->checkpoint.saving = NULL;
    ow->worker->checkpoint.saving_bytes = 0;
    free_kept(ow);
    message.took_s = seconds_since(ow->worker->checkpoint.saving_begin_ns);
    if (message.epoch == ow->role.epoch)
        tell_end(ow, &message, code, &error);
}

/* This worker's shards of one checkpoint. Each may have a thread of its own. */
struct writing {
    struct onward *ow;
    struct checkpoint_id id;
    const struct checkpoint_array *kept_arrays; /* NULL: the shards have their arrays */
    uint32_t array_count;
    const char *staging_directory;
    struct checkpoint_staged *staged[JOB_STEP_MAX_MEMBER_RANKS];
};

static struct own_shard find_shard(const struct writing *writing, uint32_t part)
{
    struct own_shard shard = own_state_shard(writing->ow, part);
    shard.arrays = writing->kept_arrays ? writing->kept_arrays : shard.arrays;
    return shard;
}

static int stage_shard(void *context, uint32_t part, struct error *error)
{
    struct writing *writing = context;
    const struct own_shard shard = find_shard(writing, part);
    if (shard.loan && shard.loan->is_shard) /* The file lies in the run directory already. */
        return ONWARD_ERR_ARGUMENT;
    return checkpoint_stage_shard(writing->staging_directory, &writing->id, shard.arrays,
                                  writing->array_count, shard.index, shard.count,
                                  &writing->staged[part], error);
}

/* Returns NULL if the host has no room for a further copy. A script lends its own bytes instead,
 * and a kept state has reserved its memory. */
static const char *find_staging_directory(const struct onward *ow)
{
    bool is_small =
        shards_copy_bytes(ow) * seats_count_workers(&ow->seats, ow->host) < STORAGE_SMALL_BYTES;
    enum storage_tier tier =
        ow->kept || own_state_loan(ow) || is_small ? STORAGE_LOCAL : copies_room_find_extra(ow);
    return host_room_place(ow, tier, NULL).directory;
}

/* Starts saving in the background. Returns false if a copy or the thread cannot be made. */
static bool begin_saving(struct onward *ow, struct writing *writing)
{
    struct error error;
    uint32_t count = own_state_shard_count(ow);
    uint64_t bytes = 0;
    if (!(writing->staging_directory = find_staging_directory(ow)))
        return false;
    if (own_state_for_each(ow, stage_shard, writing, &error) != ONWARD_OK) {
        for (uint32_t i = 0; i < count; i++)
            checkpoint_free_staged(writing->staged[i]);
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (ow->complete_step >= ow->options.step_count) /* no step is left to slow down */
            checkpoint_hurry_staged(writing->staged[i]);
        bytes += checkpoint_staged_bytes(writing->staged[i]);
    }
    if (saving_begin(ow->run.path, writing->staged, count, &ow->worker->checkpoint.saving,
                     &error) != ONWARD_OK)
        return false;
    ow->worker->checkpoint.saving_bytes = bytes;
    return true;
}

static int make_kept_arrays(struct onward *ow, const struct shard_plan *plan,
                            struct kept_arrays *made, struct error *error)
{
    struct checkpoint_array *shards = &ow->worker->checkpoint.kept_shards;
    shards->slab_count = 0;
    int code = kept_make_arrays(ow, plan->count > 0, made, error);
    if (code != ONWARD_OK || plan->count == 0)
        return code;
    code = kept_shards_fill(ow, plan, shards, error);
    made->arrays[KEPT_ARRAY_COUNT] = *shards;
    return code;
}

static int write_shard(void *context, uint32_t part, struct error *error)
{
    const struct writing *writing = context;
    const struct own_shard shard = find_shard(writing, part);
    const char *run = writing->ow->run.path;
    struct checkpoint_shard *written = &writing->ow->worker->checkpoint.shards[part];
    int code = shard.loan && shard.loan->is_shard
                   ? checkpoint_adopt_shard(run, &writing->id, shard.arrays, &shard.loan->file,
                                            shard.index, shard.count, written, error)
                   : ONWARD_ERR_ARGUMENT;
    return code != ONWARD_ERR_ARGUMENT
               ? code
               : checkpoint_write_shard(run, &writing->id, shard.arrays, writing->array_count,
                                        shard.index, shard.count, written, error);
}

/* Saves this worker's shard of complete_step, in the background if possible. */
static void take_checkpoint(struct onward *ow, struct message *message,
                            const struct shard_plan *plan)
{
    if (ow->worker->checkpoint.leaves && /* the restart may follow the commit at once */
        seats_is_first_of_host(&ow->seats, ow->host, ow->role.rank))
        slots_leave(ow);
    int64_t begin_ns = clock_ns();
    struct kept_arrays of_kept = {0};
    struct error error = {0};
    if (ow->kept && make_kept_arrays(ow, plan, &of_kept, &error) != ONWARD_OK) {
        free_kept(ow);
        tell_end(ow, message, error.code, &error);
        return;
    }
    struct writing writing = {.ow = ow,
                              .id = handle_checkpoint_id(ow, ow->role.epoch, ow->complete_step),
                              .kept_arrays = ow->kept ? of_kept.arrays : NULL,
                              .array_count = ow->kept ? of_kept.count : ow->array_count};
    if (ow->kept && ow->role.rank == 0)
        worker_describe(ow, of_kept.arrays, of_kept.count);
    for (uint32_t i = 0; own_state_is_used(ow) && i < own_state_shard_count(ow); i++)
        ow->worker->checkpoint.own_lengths[i] = own_state_shard(ow, i).arrays->dims[0];
    worker_add_metrics(ow, message);
    nan_look_begin_shard(ow, message);
    message->state_sum = ow->kept ? of_kept.layout : verify_sum_of_state(ow);
    const struct own_loan *loan = own_state_loan(ow);
    bool is_behind = !ow->worker->checkpoint.waits && begin_saving(ow, &writing);
    fault_at_phase(ow, INJECT_PHASE_CHECKPOINT);
    if (is_behind) {
        message->cost_s = loan ? (double)loan->filling_ns / 1e9 : seconds_since(begin_ns);
        message->epoch = ow->role.epoch;
        ow->worker->checkpoint.saving_begin_ns = begin_ns;
        ow->worker->checkpoint.message = *message;
        return;
    }
    int code = own_state_for_each(ow, write_shard, &writing, &error);
    message->cost_s = message->took_s = seconds_since(begin_ns - (loan ? loan->filling_ns : 0));
    free_kept(ow);
    if (ow->worker->checkpoint.waits)
        ow->worker->checkpoint.hold_until_ns =
            clock_ns() + (ow->worker->checkpoint.is_together ? halt_ns : HOLD_NS);
    tell_end(ow, message, code, &error);
}

void worker_checkpoint_hold(struct onward *ow)
{
    ow->worker->checkpoint.hold_until_ns = clock_ns() + HOLD_NS;
}

void worker_checkpoint_note_together(struct onward *ow)
{
    ow->worker->checkpoint.is_together = true;
}

void worker_checkpoint_note_gone_on(struct onward *ow)
{
    ow->worker->checkpoint.begun_step = ow->complete_step + 1;
}

static bool is_due(const struct onward *ow)
{
    return ow->worker->checkpoint.step >= 0 && ow->worker->checkpoint.step == ow->complete_step;
}

bool worker_checkpoint_is_due(const struct onward *ow)
{
    return is_due(ow);
}

int64_t worker_checkpoint_step(const struct onward *ow)
{
    return ow->worker->checkpoint.step;
}

bool worker_checkpoint_stops(const struct onward *ow)
{
    return ow->worker->checkpoint.step >= 0 && ow->worker->checkpoint.waits;
}

/* Returns whether a due checkpoint waits for the previous save. Only the last checkpoint waits: it
 * delays no step, and no later one would make up for its failure. */
static bool is_put_off(const struct onward *ow)
{
    bool is_last = ow->worker->checkpoint.waits || ow->complete_step >= ow->options.step_count;
    return is_due(ow) && ow->worker->checkpoint.saving && is_last;
}

static void refuse(struct onward *ow, struct message *message)
{
    struct error error;
    int code = error_set(&error, ONWARD_ERR_LIMIT, "the one of step %lld is still being written",
                         (long long)ow->worker->checkpoint.message.step);
    tell_end(ow, message, code, &error);
}

/* A stopping task ends once its checkpoint is committed, so a further step would be lost. If the
 * checkpoint fails, a new order or the time limit ends the wait. */
bool worker_holds(const struct onward *ow)
{
    if (is_put_off(ow) && ow->complete_step < ow->options.step_count)
        return true;
    return ow->worker->checkpoint.hold_until_ns > 0 && ow->worker->checkpoint.step < 0 &&
           clock_ns() < ow->worker->checkpoint.hold_until_ns;
}

/* Returns the answer to the order, which is thereby taken. */
static struct message take_order(struct onward *ow)
{
    struct message message = {.kind = MESSAGE_MISSED,
                              .step = ow->worker->checkpoint.step,
                              .attempt = ow->worker->checkpoint.attempt};
    ow->worker->checkpoint.step = -1;
    ow->worker->checkpoint.hold_until_ns = 0;
    worker_report(ow); /* the controller must learn the step before the shard */
    return message;
}

void worker_checkpoint(struct onward *ow)
{
    worker_checkpoint_report(ow);
    if (ow->worker->checkpoint.step < 0 || ow->worker->checkpoint.step > ow->complete_step ||
        is_put_off(ow) || (is_due(ow) && kept_has_shards(ow)))
        return;
    bool is_late =
        ow->worker->checkpoint.waits && ow->worker->checkpoint.begun_step > ow->complete_step;
    bool is_now = is_due(ow) && !is_late && !own_state_is_absent(ow) &&
                  !(ow->kept && kept_is_saver(ow) && kept_may_lack_data(ow));
    struct message message = take_order(ow);
    if (!is_now)
        worker_send(ow, &message);
    else if (ow->worker->checkpoint.saving)
        refuse(ow, &message);
    else
        take_checkpoint(ow, &message, &(struct shard_plan){0});
}

/* A state that a saver has just received or read may not fit the shards until a step is done. At
 * the end of the task all workers stay in their roll calls until each has its final work. */
struct roll_pause worker_checkpoint_pause(const struct onward *ow)
{
    bool is_at_end = ow->complete_step >= ow->options.step_count;
    bool is_new = kept_is_saver(ow) && ow->kept->arrival.file.base && !is_at_end;
    bool is_ready = is_due(ow) && !is_put_off(ow) && !is_new;
    return (struct roll_pause){.attempt = is_ready ? ow->worker->checkpoint.attempt : 0,
                               .holds = is_at_end ? !final_work_is_ordered(ow) : worker_holds(ow)};
}

void worker_checkpoint_together(struct onward *ow)
{
    struct shard_plan plan = {0};
    struct error error = {0};
    struct message message = take_order(ow);
    int code = kept_shards_plan(ow, &plan, &error);
    ow->worker->checkpoint.is_together = kept_has_shards(ow);
    if (code == ONWARD_OK && ow->worker->checkpoint.saving)
        refuse(ow, &message);
    else if (code == ONWARD_OK)
        take_checkpoint(ow, &message, &plan);
    else if (code == ONWARD_ERR_MEMORY || (code != ONWARD_ERR_LOST && ow->role.rank == 0))
        tell_end(ow, &message, code, &error);
}
