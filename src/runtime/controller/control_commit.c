/* control_commit.c - orders a checkpoint, collects its shards, commits it, and removes old and
 * failed checkpoints.
 *
 * A thread writes the master file and removes old checkpoints, using its own copy of the data. Long
 * commits run at the lowest priority: the controller shares cores with workers, and one delayed
 * worker delays all. Each tick polls the thread and passes its result to the core. The thread may
 * stall for long, so it checks the fence again before it installs the master or removes
 * anything. */
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/background.h"
#include "base/message.h"
#include "runtime/controller/control.h"
#include "store/checkpoint/checkpoint_ragged.h"
#include "store/checkpoint/slab.h"

enum { QUICK_SHARDS = 64, QUICK_BYTES = 1 << 26 };

static void free_shards(struct attempt *attempt)
{
    for (uint32_t i = 0; i < attempt->shard_count; i++)
        free(attempt->shards[i].slabs);
    free(attempt->shards);
    free(attempt->ranks);
    attempt->ranks = NULL;
    attempt->shards = NULL;
    attempt->shard_count = 0;
}

/* If the allocation fails, all shards are ignored and the checkpoint times out. */
void control_make_shards(struct onward *ow, uint32_t size, int64_t epoch)
{
    struct attempt *attempt = &ow->control->attempt;
    free_shards(attempt);
    attempt->shards = calloc(size + 1, sizeof *attempt->shards);
    attempt->shard_count = attempt->shards ? size : 0;
    attempt->epoch = epoch;
}

static void add_flight(struct run_flight *sum, const struct run_flight *one)
{
    if (one->bytes > 0 && one->step > sum->step)
        sum->step = one->step;
    sum->bytes += one->bytes;
}

static uint32_t steps_since(const struct run_status *status, int64_t copied_step)
{
    int64_t saved = copied_step > status->checkpoint_step ? copied_step : status->checkpoint_step;
    int64_t steps = status->step - (saved > 0 ? saved : 0);
    return steps < 0 ? 0 : steps < UINT32_MAX ? (uint32_t)steps : UINT32_MAX;
}

/* The workers agree on their copies, and the first one reports most often. */
void control_fill_flights(const struct onward *ow, struct run_status *status)
{
    const struct attempt *attempt = &ow->control->attempt;
    for (uint32_t i = 0; i < attempt->shard_count; i++) {
        add_flight(&status->in_flight.partner, &attempt->shards[i].partner);
        add_flight(&status->in_flight.shared, &attempt->shards[i].shared);
    }
    const struct run_copies *copies = attempt->shard_count > 0 ? &attempt->shards[0].copies : NULL;
    if (copies && copies->are_known)
        status->at_risk = (struct run_risk){true, steps_since(status, copies->own_step),
                                            steps_since(status, copies->sent_step)};
}

/* Returns the sender's shard record, or NULL if the sender is not a worker of this epoch. */
static struct worker_shard *shard_of(const struct onward *ow, const struct message *message)
{
    const struct attempt *attempt = &ow->control->attempt;
    const struct core_member *member = controller_find(ow->control->core, message->member);
    bool is_known = member && member->rank >= 0 && (uint32_t)member->rank < attempt->shard_count &&
                    message->epoch == attempt->epoch;
    return is_known ? &attempt->shards[member->rank] : NULL;
}

void control_take_flights(struct onward *ow, const struct message *message)
{
    struct worker_shard *shard = shard_of(ow, message);
    if (!shard)
        return;
    shard->partner = message->partner;
    shard->shared = message->shared;
    shard->copies = message->copies;
}

bool control_is_of_attempt(const struct onward *ow, const struct message *message)
{
    return message->attempt == ow->control->attempt.number &&
           message->epoch == controller_epoch(ow->control->core);
}

/* Appends the message's hyperslabs. A shard's first message replaces those of an earlier
 * attempt. */
static bool add_slabs(struct worker_shard *shard, const struct message *message)
{
    uint32_t before = message->slab_first == 0 ? 0 : shard->slab_count;
    if (before != message->slab_first || message->slab_count > SHARDS_MAX_ENTRIES - before)
        return false;
    size_t count = before + message->slab_count;
    struct checkpoint_slab *slabs = realloc(shard->slabs, count * sizeof *slabs + 1);
    if (!slabs)
        return false;
    memcpy(slabs + before, message + 1, message->slab_count * sizeof *slabs);
    shard->slab_count = (uint32_t)count;
    shard->slabs = slabs;
    return true;
}

bool control_take_slabs(struct onward *ow, const struct message *message, size_t size)
{
    struct worker_shard *shard = shard_of(ow, message);
    size_t tail = message->slab_count * sizeof(struct checkpoint_slab);
    return shard && control_is_of_attempt(ow, message) &&
           message->slab_count <= SHARDS_ENTRIES_AT_ONCE && size == sizeof *message + tail &&
           add_slabs(shard, message);
}

/* Records the ranks' shards that follow the message. Returns false unless they are awaited. */
static bool take_ranks(struct onward *ow, const struct message *message, size_t size)
{
    struct attempt *attempt = &ow->control->attempt;
    const struct rank_shard *told = (const void *)(message + 1);
    uint32_t total = served_total(&ow->served, attempt->shard_count);
    if (!shard_of(ow, message) || !control_is_of_attempt(ow, message) ||
        size != sizeof *message + message->rank_count * sizeof *told ||
        (!attempt->ranks && !(attempt->ranks = calloc(total, sizeof *told))))
        return false;
    for (uint32_t i = 0; i < message->rank_count; i++) {
        if (told[i].rank >= total)
            return false;
        attempt->ranks[told[i].rank] = told[i];
    }
    return true;
}

/* Returns whether the sender's state checksum matches that of the attempt's first shard. A mismatch
 * fails the checkpoint, and the workers are ordered to find the faulty one. */
static bool states_agree(struct onward *ow, const struct message *message)
{
    struct attempt *attempt = &ow->control->attempt;
    if (attempt->sum_number != message->attempt) {
        attempt->sum_number = message->attempt;
        attempt->state_sum = message->state_sum;
    }
    if (message->state_sum == attempt->state_sum)
        return true;
    control_warn(ow,
                 "checkpoint of step %lld: it is not taken, since the %ss hold different states",
                 (long long)message->step, message_text(MESSAGE_WORKER_NOUN));
    attempt->differing_number = message->attempt;
    control_order(ow, (struct message){.kind = ORDER_COMPARE}, true);
    control_feed(ow,
                 (struct controller_event){.type = EVENT_CHECKPOINT_FAILED, .step = message->step});
    return false;
}

void control_take_shard(struct onward *ow, const struct message *received, size_t size)
{
    struct attempt *attempt = &ow->control->attempt;
    const struct message message = *received; /* a copy: control_feed() may re-enter here */
    if (!(message.rank_count > 0 ? take_ranks : control_take_slabs)(ow, received, size) ||
        !states_agree(ow, &message))
        return;
    struct worker_shard *shard = shard_of(ow, &message);
    control_note_shard_look(ow, &message);
    shard->shard = message.shard;
    shard->shared = (struct run_flight){0};
    if (shard == attempt->shards && message.metric_count <= RUNDIR_METRICS) {
        memcpy(attempt->metrics, message.metrics, sizeof attempt->metrics);
        attempt->metric_count = message.metric_count;
    }
    control_feed(ow, (struct controller_event){.type = EVENT_CHECKPOINT_SHARD,
                                               .member = message.member,
                                               .step = message.step,
                                               .epoch = message.epoch,
                                               .cost_us = (int64_t)(message.cost_s * 1e6),
                                               .took_us = (int64_t)(message.took_s * 1e6)});
}

/* Returns the metric that selects the best checkpoint, with the value that rank 0 sent. A state
 * that is not finite gets that mark instead. */
static struct checkpoint_metric best_metric(const struct onward *ow)
{
    const struct control *control = ow->control;
    struct checkpoint_metric metric = {.name = ""};
    struct checkpoint_best best;
    bool has_best = checkpoint_parse_best(ow->options.checkpoint_keep_best, &best);
    for (uint32_t i = 0; i < control->attempt.metric_count; i++) {
        const struct run_metric *sent = &control->attempt.metrics[i];
        bool is_mark = strcmp(sent->name, CHECKPOINT_NOT_FINITE) == 0 && sent->value != 0;
        if (is_mark || (has_best && strcmp(sent->name, best.metric) == 0)) {
            memcpy(metric.name, sent->name, sizeof metric.name);
            metric.value = sent->value;
        }
        if (is_mark)
            break;
    }
    return metric;
}

/* The input and result of one commit. The commit thread owns this data while it runs. */
struct commit {
    struct background_task task;
    bool is_behind;         /* the work runs in a background thread */
    bool is_there;          /* the checkpoint already exists; only old ones are removed */
    bool is_told;           /* the core knows of the commit; old ones may still be being removed */
    atomic_bool is_written; /* set by the thread after the commit, before it removes anything */
    const char *run;
    int64_t attempt;
    struct fence fence; /* refers to the run directory, which must outlive the thread */
    struct checkpoint_id id;
    struct checkpoint_metric metric;
    struct checkpoint_array arrays[ONWARD_MAX_ARRAYS];
    uint32_t array_count, shard_count, slab_count;
    struct checkpoint_shard *shards;
    struct checkpoint_slab *slabs;
    struct checkpoint_keep keep;
    int code, keep_code;
    struct error error, keep_error;
};

static void free_commit(struct commit *commit)
{
    free(commit->shards);
    free(commit->slabs);
    free(commit);
}

static void remove_old(void *argument)
{
    struct commit *commit = argument;
    commit->keep_code =
        checkpoint_retain(commit->run, &commit->id, &commit->keep, &commit->keep_error);
}

static void write_master(void *argument)
{
    struct commit *commit = argument;
    const struct checkpoint_commit all = {.run = commit->run,
                                          .id = &commit->id,
                                          .metric = &commit->metric,
                                          .arrays = commit->arrays,
                                          .shards = commit->shards,
                                          .slabs = commit->slabs,
                                          .array_count = commit->array_count,
                                          .shard_count = commit->shard_count,
                                          .slab_count = commit->slab_count,
                                          .keep = &commit->keep,
                                          .is_written = &commit->is_written};
    commit->code =
        checkpoint_commit_and_retain(&all, &commit->error, &commit->keep_code, &commit->keep_error);
}

static struct checkpoint_keep what_to_keep(const struct onward *ow)
{
    struct checkpoint_keep keep = {.newest = (uint32_t)ow->options.checkpoint_keep,
                                   .every = ow->options.checkpoint_keep_every};
    if (!checkpoint_parse_best(ow->options.checkpoint_keep_best, &keep.best))
        keep.best.metric[0] = '\0';
    return keep;
}

/* Returns NULL if out of memory. */
static struct commit *make_commit(struct onward *ow, int64_t step)
{
    struct commit *commit = calloc(1, sizeof *commit);
    if (!commit)
        return NULL;
    commit->run = ow->run.path;
    commit->attempt = ow->control->attempt.number;
    commit->id = handle_checkpoint_id(ow, controller_epoch(ow->control->core), step);
    commit->fence = rundir_fence(ow->control->rundir);
    commit->keep = what_to_keep(ow);
    commit->keep.nan_step = control_nan_step(ow);
    commit->keep.fence = &commit->fence;
    commit->keep.known = &ow->control->attempt.listed;
    return commit;
}

/* Copies the shards of all workers into the commit, and concatenates their slabs in shard order. */
static int take_shards(const struct attempt *attempt, struct commit *commit, struct error *error)
{
    for (uint32_t i = 0; i < attempt->shard_count; i++)
        commit->slab_count += attempt->shards[i].slab_count;
    commit->shards = calloc((size_t)attempt->shard_count + 1, sizeof *commit->shards);
    commit->slabs = calloc((size_t)commit->slab_count + 1, sizeof *commit->slabs);
    if (!commit->shards || !commit->slabs)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for %u shards", attempt->shard_count);
    struct checkpoint_slab *next = commit->slabs;
    for (uint32_t i = 0; i < attempt->shard_count; i++) {
        const struct worker_shard *shard = &attempt->shards[i];
        commit->shards[i] = shard->shard;
        if (shard->slab_count > 0)
            memcpy(next, shard->slabs, shard->slab_count * sizeof *next);
        next += shard->slab_count;
    }
    return ONWARD_OK;
}

static int take_rank_shards(const struct rank_shard *ranks, uint32_t count, struct commit *commit,
                            struct error *error)
{
    commit->shard_count = commit->slab_count = count;
    commit->shards = calloc(count, sizeof *commit->shards);
    commit->slabs = calloc(count, sizeof *commit->slabs);
    if (!commit->shards || !commit->slabs)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for %u shards", count);
    for (uint32_t i = 0; i < count; i++) {
        commit->shards[i] = ranks[i].shard;
        commit->slabs[i] = (struct checkpoint_slab){0, i, slab_whole(1, &ranks[i].length)};
    }
    checkpoint_join_ragged(commit->arrays, commit->array_count, commit->slabs, count);
    return ONWARD_OK;
}

static int fill_commit(const struct onward *ow, struct commit *commit, struct error *error)
{
    const struct control *control = ow->control;
    uint32_t size = controller_worker_count(control->core);
    bool has_nan = commit->keep.nan_step > 0 && commit->id.step >= commit->keep.nan_step;
    commit->metric =
        has_nan ? (struct checkpoint_metric){CHECKPOINT_NOT_FINITE, 1} : best_metric(ow);
    commit->array_count = control->array_count;
    memcpy(commit->arrays, control->arrays, sizeof commit->arrays);
    commit->shard_count = size < control->attempt.shard_count ? size : control->attempt.shard_count;
    if (control->attempt.ranks)
        return take_rank_shards(control->attempt.ranks,
                                served_total(&ow->served, commit->shard_count), commit, error);
    return take_shards(&control->attempt, commit, error);
}

/* Returns whether the commit should take only about 2 ms: no masters to read, little to remove.
 * Such a commit runs at normal priority. At the lowest, it would be preempted a dozen times and
 * resume with cold caches. */
static bool is_quick(const struct commit *commit)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < commit->shard_count; i++)
        bytes += commit->shards[i].bytes;
    return !commit->is_there && *commit->keep.known && commit->shard_count <= QUICK_SHARDS &&
           bytes <= QUICK_BYTES;
}

/* Runs `work` in the background if possible. The task's last commit runs in the calling thread,
 * because all members wait for it anyway. */
static void run_commit(struct onward *ow, struct commit *commit, void (*work)(void *argument),
                       bool is_last)
{
    enum background_priority priority = is_quick(commit) ? BACKGROUND_NORMAL : BACKGROUND_LEAST;
    commit->is_behind = checkpoint_may_thread() && !is_last &&
                        background_begin(&commit->task, priority, work, commit, NULL) == ONWARD_OK;
    if (!commit->is_behind)
        work(commit);
    ow->control->attempt.commit = commit;
}

static int begin_commit(struct onward *ow, int64_t step, struct error *error)
{
    const struct commit *before = ow->control->attempt.commit;
    if (before) /* only one commit runs at a time; the core retries later */
        return error_set(error, ONWARD_ERR_LIMIT,
                         before->is_there || before->is_told
                             ? "old ones are being removed still"
                             : "the one before is being committed still");
    control_settle_nan(ow);
    struct commit *commit = make_commit(ow, step);
    if (!commit)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory to commit it");
    int code = rundir_check_fence(ow->control->rundir, error);
    if (code == ONWARD_OK)
        code = fill_commit(ow, commit, error);
    if (code != ONWARD_OK) {
        free_commit(commit);
        return code;
    }
    run_commit(ow, commit, write_master, control_behind_checkpoint(ow) != BEHIND_STEPS);
    return ONWARD_OK;
}

static void fail(struct onward *ow, int64_t step, const char *text)
{
    control_warn(ow, "checkpoint of step %lld: %s", (long long)step, text);
    control_feed(ow, (struct controller_event){.type = EVENT_CHECKPOINT_FAILED, .step = step});
}

static void tell_success(struct onward *ow, int64_t step)
{
    control_note_saved(ow);
    control_event(ow, "checkpoint", json_pack("{s:I}", "checkpoint_step", (json_int_t)step));
    if (!epoch_is_changing(ow))
        control_order(ow, (struct message){.kind = ORDER_SAVED, .step = step}, true);
    control_feed(ow, (struct controller_event){.type = EVENT_CHECKPOINT_COMMITTED, .step = step});
}

static void tell_commit(struct onward *ow, const struct commit *commit)
{
    int64_t step = commit->id.step;
    if (commit->is_there || commit->is_told)
        return;
    if (commit->code != ONWARD_OK && commit->attempt != ow->control->attempt.number) {
        control_warn(ow, "checkpoint of step %lld: %s", (long long)step, commit->error.text);
        return; /* the core has already abandoned that attempt */
    }
    if (commit->code == ONWARD_ERR_INPUT) { /* the layout is invalid, so a retry cannot help */
        control_end(ow, commit->code, commit->error.text);
        return;
    }
    if (commit->code != ONWARD_OK) {
        control_make_room(ow, commit->code, step);
        fail(ow, step, commit->error.text);
        return;
    }
    tell_success(ow, step);
}

/* Joins the commit's thread, reports the result and frees the commit. A fenced controller reports
 * nothing, because the log belongs to another incarnation. */
static void end_commit(struct onward *ow)
{
    struct commit *commit = ow->control->attempt.commit;
    if (commit->is_behind)
        background_end(&commit->task);
    ow->control->attempt.commit = NULL; /* cleared first: control_feed() may re-enter here */
    if (!control_is_fenced(ow) && commit->code != ONWARD_ERR_FENCED) {
        if (commit->keep_code != ONWARD_OK)
            control_warn(ow, "old checkpoints: %s", commit->keep_error.text);
        tell_commit(ow, commit);
    }
    free_commit(commit);
}

void control_settle_commit(struct onward *ow)
{
    struct commit *commit = ow->control->attempt.commit;
    if (!commit || commit->is_told || !atomic_load(&commit->is_written) || control_is_fenced(ow))
        return;
    commit->is_told = true; /* set first: control_feed() may re-enter here */
    tell_success(ow, commit->id.step);
}

/* Removes the shards of failed or interrupted attempts, which could block every later checkpoint.
 * Workers abandon an unfinished write when they get the next order. The sweep is skipped while a
 * commit may still need such shards. While old checkpoints are being removed, only steps above
 * `newest` are swept. */
static void sweep_attempts(struct onward *ow, int64_t newest)
{
    const struct commit *beside = ow->control->attempt.commit;
    struct error error = {0};
    if ((beside && !beside->is_there && !beside->is_told) || control_is_fenced(ow))
        return;
    if (checkpoint_sweep(ow->run.path, ow->run.incarnation, beside ? newest : -1, &error) !=
        ONWARD_OK)
        control_warn(ow, "what is left of checkpoints that failed: %s", error.text);
}

static bool is_last(const struct onward *ow, int64_t step)
{
    return control_behind_checkpoint(ow) != BEHIND_STEPS || step >= control_step_count(ow);
}

/* Orders the workers to write. The task's last checkpoint has few retries, so it waits for a
 * running commit. Otherwise it could be refused or find the disk full. The core's deadline bounds
 * the wait. */
static void give_order(struct onward *ow, bool may_have_failed)
{
    struct control *control = ow->control;
    int64_t step = control->attempt.step;
    control->attempt.is_put_off = control->attempt.commit && is_last(ow, step);
    if (control->attempt.is_put_off)
        return;
    if (may_have_failed)
        sweep_attempts(ow, controller_checkpoint_step(control->core));
    control_order(ow,
                  (struct message){.kind = ORDER_CHECKPOINT,
                                   .step = step,
                                   .attempt = control->attempt.number,
                                   .code = control_behind_checkpoint(ow)},
                  true);
}

void control_order_checkpoint(struct onward *ow, int64_t step)
{
    struct attempt *attempt = &ow->control->attempt;
    bool may_have_failed =
        attempt->number == 0 || attempt->step != controller_checkpoint_step(ow->control->core);
    attempt->step = step;
    attempt->number++;
    give_order(ow, may_have_failed);
}

void control_abandon_checkpoint(struct onward *ow)
{
    ow->control->attempt.is_put_off = false;
}

void control_look_at_commit(struct onward *ow)
{
    const struct commit *commit = ow->control->attempt.commit;
    if (commit && (!commit->is_behind || background_is_done(&commit->task)))
        end_commit(ow);
    if (ow->control->attempt.is_put_off)
        give_order(ow, true);
}

void control_release_commit(struct onward *ow)
{
    struct attempt *attempt = &ow->control->attempt;
    if (attempt->commit && attempt->commit->is_behind)
        background_end(&attempt->commit->task);
    if (attempt->commit)
        free_commit(attempt->commit);
    checkpoint_listing_free(attempt->listed);
    free_shards(attempt);
}

void control_make_room(struct onward *ow, int code, int64_t step)
{
    const struct controller *core = ow->control->core;
    int64_t newest = controller_checkpoint_step(core);
    struct control *control = ow->control;
    if (code != ONWARD_ERR_NO_SPACE || newest < 0 || control->attempt.commit ||
        control->attempt.room_number == control->attempt.number || control_is_fenced(ow))
        return;
    struct commit *commit = make_commit(ow, newest);
    if (!commit) /* the next failed attempt retries the removal */
        return;
    commit->is_there = true;
    control->attempt.room_number = control->attempt.number;
    run_commit(ow, commit, remove_old, is_last(ow, step));
    control_look_at_commit(ow);
}

void control_commit(struct onward *ow, int64_t step)
{
    struct error error = {0};
    if (control_is_fenced(ow))
        return;
    if (begin_commit(ow, step, &error) != ONWARD_OK)
        fail(ow, step, error.text);
    else
        control_look_at_commit(ow);
}
