/* member.c - see member.h.
 *
 *     the script                 its member
 *     runs its setup             rests at the restored step, which it can save by itself
 *     ends a step, and asks      answers at once whether a copy or checkpoint is due
 *     writes its snapshot,       meets the other members, and writes the copy if all have one
 *       and computes on
 *     computes witness steps     writes the checkpoint of a stop
 *     exits with status 0        goes on meeting, until all scripts have; writes the last
 * checkpoint
 *
 * The script waits for no other rank here, so onward adds no barrier to its steps. A rank with the
 * block passes most steps without asking (step_counter.h). The members then trail the slowest rank,
 * and meet only at the steps at which they happen to look.
 *
 * A member with several ranks answers each as it asks, and meets the others after the last. */
#include "fixed_ranks/member/member.h"

#include <jansson.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/doubt.h"
#include "base/message.h"
#include "fixed_ranks/command/rank_address.h"
#include "fixed_ranks/member/failure.h"
#include "fixed_ranks/member/last_snapshot.h"
#include "fixed_ranks/member/news.h"
#include "fixed_ranks/member/placement.h"
#include "fixed_ranks/member/timeouts.h"
#include "runtime/controller/control.h"
#include "runtime/member/options.h"
#include "runtime/state/state.h"
#include "runtime/worker/worker.h"
#include "store/checkpoint/checkpoint.h"
#include "store/rundir/rundir_completion.h"

enum { FIRST_PAUSE_NS = 250000, MOST_DOUBLINGS = 6, REST_AGAIN_NS = 200000000 };

/* A script with short epochs prepares for a save only when one is so near. */
enum { SOON_STEPS = 256, NEAR_STEPS = 2 };

/* Witness steps delay a stop by no more than this. */
static const double witness_s = 2;
/* A stop waits for a step that can be saved until both of these have passed. */
static const double unsaved_stop_s = 10;
enum { UNSAVED_STOP_STEPS = 4 };
/* A setup that takes longer may be all that the script does. */
static const double untrained_s = 600;

/* A script that is gone shows in its process's result. */
static void answer(const struct rank *rank, struct wire_head head)
{
    wire_send(rank->process->socket, head, NULL, 0, NULL, 0);
}

static void welcome(struct member *member, struct rank *rank)
{
    struct onward *ow = member->ow;
    bool has_disk;
    int spill_fd = room_open_spill(&member->room, &has_disk);
    failure_check(member, spill_fd < 0 ? ow->error.code : ONWARD_OK);
    json_t *facts = json_pack(
        "{s:b, s:i, s:i, s:I, s:b, s:b, s:s?, s:I, s:b}", "has_disk", has_disk, "rank",
        rank->process->rank, "ranks", (int)served_total(&ow->served, (uint32_t)ow->role.size),
        "start", (json_int_t)ow->run.incarnation, "is_careful", member->retries.attempt > 0,
        "is_unchecked", doubt_is_accepted(), "drill", getenv(SCRIPT_DRILL_VARIABLE), "rewound",
        (json_int_t)rundir_read_rewind_at(ow->run.path), "wants_last", last_snapshot_is_wanted());
    char *text = json_dumps(facts, JSON_COMPACT);
    json_decref(facts);
    if (!text)
        failure_check(member,
                      error_set(&ow->error, ONWARD_ERR_MEMORY, "no memory to start the script"));
    const struct own_file *part = own_state_restored_file(ow, rank->part);
    const int fds[] = {spill_fd, part->fd, member->snapshot.ranks[rank->part].roles_fd,
                       member->snapshot.fetched_fd};
    struct wire_head head = {.kind = SCRIPT_WELCOME,
                             .code = SCRIPT_VERSION,
                             .a = member->restored_step,
                             .b = (int64_t)part->offset};
    wire_send(rank->process->socket, head, text, text ? strlen(text) : 0, fds, part->base ? 4 : 1);
    close(spill_fd);
    free(text);
    rank->is_welcomed = true;
}

/* A new copy would displace the one that a second attempt needs, so it waits until the restore is
 * verified. A large copy is left to a checkpoint that follows soon, because that one could find no
 * file otherwise. */
static bool may_copy(const struct member *member, const struct rank *rank)
{
    struct copies_outlook outlook = copies_outlook(member->ow);
    int64_t steps_left = worker_checkpoint_step(member->ow) - member->ow->complete_step;
    bool gives_way = member->room.is_large && steps_left > 0 && steps_left <= outlook.interval / 2;
    return rank->is_verified && !member->ow->state->copies.is_off &&
           (outlook.is_each_step || (member->has_room && !gives_way));
}

/* Returns the next step that no later one can stand in for, or -1. */
static int64_t find_exact_step(const struct onward *ow)
{
    int64_t ordered = worker_checkpoint_step(ow), failed = ow->state->copies.failed_step;
    return failed > ow->complete_step && (ordered < 0 || failed < ordered) ? failed : ordered;
}

/* The rank has to ask at the next step that may be saved. While a copy is written, the step of the
 * next one is known only if the interval is fixed. A rehearsed fault needs each step. */
static void set_limit(const struct member *member, const struct rank *rank)
{
    const struct onward *ow = member->ow;
    bool lags = rank->awaited == AWAITS_STEP && ow->complete_step >= member->step;
    if (!rank->process->counter || !rank->has_stepped || lags || ow->faults)
        return;
    int64_t fixed = copies_outlook(ow).is_each_step ? 1 : ow->options.local_steps;
    int64_t ordered = find_exact_step(ow), limit = ow->state->copies.next_step;
    if (rank->file && limit <= ow->complete_step)
        limit = fixed > 0 ? (ow->complete_step / fixed + 1) * fixed : INT64_MAX;
    if (!may_copy(member, rank))
        limit = INT64_MAX;
    atomic_store(&rank->process->counter->limit,
                 ordered > ow->complete_step && ordered < limit ? ordered : limit);
}

/* Returns false once the task has ended. */
static bool poll_task(struct member *member)
{
    worker_poll(member->ow);
    for (const struct rank *rank = member->ranks; rank < member->ranks_end; rank++)
        set_limit(member, rank);
    if (member->ow->end.is_known || transport_loss_seen(member->ow->transport))
        member->is_over = true;
    return !member->is_over;
}

/* Returns the newest step that the rank is known to have ended. A script asks after each one. */
static int64_t reached_step(const struct member *member, const struct rank *rank)
{
    return !rank->has_asked         ? passed_step(rank)
           : rank->process->counter ? rank->question.a
                                    : member->step;
}

static bool may_serve(const struct member *member, const struct rank *rank)
{
    return rank->awaited == AWAITS_STEP && reached_step(member, rank) >= member->step;
}

/* Returns the first rank that the member has to wait for, or NULL. */
static const struct rank *find_awaited(const struct member *member)
{
    for (const struct rank *rank = member->ranks; rank < member->ranks_end; rank++)
        if (rank->awaited != AWAITS_NOTHING && !may_serve(member, rank))
            return rank;
    return NULL;
}

static void watch_ranks(struct member *member)
{
    const struct rank_processes *all = member->processes;
    const struct rank *awaited = find_awaited(member);
    rank_watch_look(&member->watch, member->ow, all, awaited ? awaited->process : NULL);
    room_watch(&member->room, all->list[clock_ns() / ROOM_LOOK_NS % all->count].pid);
}

static bool pause_in_meeting(void *context, uint32_t turn)
{
    struct member *member = context;
    rank_processes_wait(
        member->processes,
        (int64_t)FIRST_PAUSE_NS << (turn / 4 < MOST_DOUBLINGS ? turn / 4 : MOST_DOUBLINGS), false);
    failure_look_for_end(member);
    watch_ranks(member);
    return poll_task(member);
}

/* Calls onward_next, and returns whether its verdict is the expected one. */
static bool advance(struct member *member, int expected)
{
    struct onward_role role;
    member->is_over = member->is_over || onward_next(member->ow, &role) != expected;
    return !member->is_over;
}

/* Leaves the rest at the restored step, with the checkpoint that may be due there. */
static void begin_first_step(struct member *member)
{
    struct onward *ow = member->ow;
    if (ow->in_step || !advance(member, OWN_STATE_WANTED))
        return;
    if (member->has_restored)
        own_state_end(ow); /* The parts still have what was restored. */
    else
        own_state_pass(ow);
    member->has_restored = false;
    advance(member, ONWARD_STEP);
}

/* Before its first step a script may need many minutes, so a stop does not wait for that. */
static void rest(struct member *member, bool wants_checkpoint)
{
    struct onward *ow = member->ow;
    bool stops = worker_checkpoint_stops(ow);
    member->is_stopped |= stops && ow->complete_step == 0;
    if (ow->in_step || ow->complete_step == 0)
        return;
    if (worker_checkpoint_is_due(ow)) {
        own_state_end(ow);
        mark_place(ow, BEAT_INSIDE);
    }
    worker_checkpoint(ow);
    if ((stops || wants_checkpoint) && ow->role.rank == 0 && clock_ns() >= member->rest_ns) {
        member->rest_ns = clock_ns() + REST_AGAIN_NS;
        worker_send(ow, &(struct message){.kind = MESSAGE_RESTS, .step = ow->complete_step});
    }
}

static void take_question(struct member *member, struct rank *rank)
{
    double loss;
    rank->has_asked = true;
    rank->question = member->message.head;
    if (rank->part == 0 && member->message.size == sizeof loss)
        onward_metric(member->ow, "loss",
                      *(double *)memcpy(&loss, member->message.bytes, sizeof loss));
}

static void raise_to(int64_t *value, int64_t least)
{
    *value = least > *value ? least : *value;
}

static void take_snapshot(struct member *member, struct rank *rank)
{
    const struct wire_message *saved = &member->message;
    rank->awaited = AWAITS_NOTHING;
    if (saved->head.code == SCRIPT_FOUND_NO_ROOM)
        room_note_full(&member->room, rank->file);
    if (saved->head.code == SCRIPT_FOUND_NO_ROOM || saved->head.code == SCRIPT_SAVED_NOTHING)
        return;
    if (saved->size == sizeof rank->file->pinned_bytes)
        memcpy(&rank->file->pinned_bytes, saved->bytes, saved->size);
    rank->has_saved = true;
    member->values[MEET_LACKS_BYTES] |= saved->head.code == SCRIPT_SAVED_TABLE;
    member->values[MEET_IS_SHARD] |= rank->file->tier == STORAGE_NOWHERE;
    raise_to(&member->values[MEET_FILLING_NS], saved->head.b);
}

/* Reads up to the awaited message. Further messages belong to a later step. */
static void hear_rank(struct member *member, struct rank *rank)
{
    int32_t kind = rank->awaited == AWAITS_STEP ? SCRIPT_STEP : SCRIPT_SAVED;
    if (rank->process->socket >= 0 && !rank->is_welcomed)
        welcome(member, rank);
    while (rank_process_receive(member->processes, rank->process, &member->message)) {
        weights_take_message(&rank->weights, &member->message);
        last_snapshot_hear(member, rank);
        if (failure_take_message(member, rank) && member->message.head.kind == kind) {
            (kind == SCRIPT_STEP ? take_question : take_snapshot)(member, rank);
            return;
        }
    }
    if (rank->process->has_ended && !may_serve(member, rank))
        rank->awaited = AWAITS_NOTHING;
}

/* The launcher says this for a job step, and for a command that is no script of Python. */
static void tell_if_untrained(struct member *member, const char *what, const char *text)
{
    if (member->ow->complete_step == 0 && member->ow->role.rank == 0 &&
        !member->processes->is_of_step && member->ranks->is_welcomed)
        news_tell_once(member->ow, what, text);
}

/* Waits a moment for the ranks' messages. Returns false if the task has ended, or stops at once. */
static bool hear_ranks(struct member *member)
{
    bool waits = false, is_in_setup = false;
    if (!poll_task(member))
        return false;
    /* A long evaluation may follow a saved step, and must not delay the commit. */
    worker_checkpoint_report(member->ow);
    watch_ranks(member);
    if (member->stepped_s == 0)
        rest(member, false);
    if (member->is_stopped || clock_now_s() > member->begun_s + untrained_s)
        tell_if_untrained(member, "warning",
                          "nothing is saved so far: no training of PyTorch in the script has ended "
                          "its first step");
    if (member->is_stopped) {
        member->is_stopped = !rank_processes_terminate(member->processes);
        rank_processes_close(member->processes);
        return false;
    }
    for (struct rank *rank = member->ranks; rank < member->ranks_end; rank++) {
        rank->process->is_heeded = rank->awaited != AWAITS_NOTHING && !rank->has_asked;
        waits |= rank->process->is_heeded && !rank->process->has_ended;
        is_in_setup |= !rank->has_stepped && !rank->process->has_ended;
    }
    /* --hang is chosen for steps. A setup may be silent for longer, as in its imports. */
    if (is_in_setup && clock_now_s() < member->alive_s + options_start_limit_s())
        mark_place(member->ow, BEAT_FINAL);
    rank_processes_wait(member->processes, waits ? IDLE_NS : 0, true);
    for (struct rank *rank = member->ranks; rank < member->ranks_end; rank++)
        hear_rank(member, rank);
    failure_look_for_end(member);
    return true;
}

/* For ranks with counters, the step to serve is the newest one that all of them have ended. */
static void skip_to_slowest(struct member *member)
{
    int64_t negated = INT64_MIN;
    while (hear_ranks(member) && find_awaited(member))
        continue;
    for (const struct rank *rank = member->ranks; rank < member->ranks_end; rank++)
        raise_to(&negated, -reached_step(member, rank));
    member->is_over = !poll_task(member) || !team_max(&member->team, &negated, 1);
    if (member->is_over)
        return;
    raise_to(&member->step, -negated);
    own_state_skip_to(member->ow, member->step);
}

/* Returns the file for the snapshot that is due, or NULL. */
static struct snapshot_file *take_file(struct member *member, const struct rank *rank,
                                       struct script_target *target)
{
    struct onward *ow = member->ow;
    if (!(copies_are_due(ow) && may_copy(member, rank)) && !worker_checkpoint_is_due(ow))
        return NULL;
    return room_take(&member->room, rank->part,
                     !worker_checkpoint_is_due(ow) ? ROOM_FOR_COPY
                     : worker_checkpoint_stops(ow) ? ROOM_AT_ANY_COST
                                                   : ROOM_FOR_CHECKPOINT,
                     rank->is_verified, target);
}

/* A copy that takes longer than a step must not hold up the script. The script can run ahead of its
 * member meanwhile, unless one of the next steps has to be saved. */
static bool may_run_ahead(const struct member *member)
{
    const struct onward *ow = member->ow;
    int64_t steps_left = find_exact_step(ow) - ow->complete_step;
    if (member->room.is_large)
        return !copies_outlook(ow).is_each_step && (steps_left <= 0 || steps_left > NEAR_STEPS);
    return (find_exact_step(ow) < 0 || steps_left > SOON_STEPS) &&
           ow->complete_step - ow->state->copies.begin_step >= SOON_STEPS;
}

/* The first rank that has ended the step completes it for the member. */
static bool complete_step(struct member *member)
{
    if (member->values[MEET_RUNS])
        return !member->is_over;
    member->values[MEET_RUNS] = true;
    member->stepped_s = member->stepped_s > 0 ? member->stepped_s : clock_now_s();
    begin_first_step(member);
    return advance(member, OWN_STATE_WANTED);
}

/* The next start rests at the newest copy, and writes the stop's checkpoint from there. */
static void bound_stop(struct member *member, bool can_save)
{
    char text[WARNING_BYTES];
    if (can_save) {
        member->unsaved_step = 0;
    } else if (member->unsaved_step == 0 && worker_checkpoint_stops(member->ow)) {
        member->unsaved_step = member->step;
        member->unsaved_s = clock_now_s();
    } else if (worker_checkpoint_stops(member->ow) &&
               member->step >= member->unsaved_step + UNSAVED_STOP_STEPS &&
               clock_now_s() > member->unsaved_s + unsaved_stop_s) {
        snprintf(text, sizeof text,
                 "step %lld cannot be saved, so the task stops at its newest saved step",
                 (long long)member->step);
        news_tell(member->ow, "restart", text);
        failure_start_again(member);
    }
}

/* Answers a rank that has ended the step, and asks for its snapshot if one is due. */
static void serve_rank(struct member *member, struct rank *rank)
{
    struct onward *ow = member->ow;
    bool asks = rank->has_asked && reached_step(member, rank) == member->step;
    const struct wire_head step = asks ? rank->question : (struct wire_head){0};
    if (!rank->has_stepped && !rank->has_arrived)
        copies_restart_clock(ow);
    rank->has_stepped = true;
    rank->has_asked &= !asks;
    if (!complete_step(member))
        return;
    struct script_target target;
    last_snapshot_drop(rank, member->step);
    member->values[MEET_CANNOT_SAVE] |= step.code == 2;
    rank->file = step.code == 1 && !member->is_apart ? take_file(member, rank, &target) : NULL;
    rank->awaited = rank->file ? AWAITS_SNAPSHOT : AWAITS_NOTHING;
    rank->holds = rank->file && worker_checkpoint_is_due(ow) && worker_checkpoint_stops(ow);
    int64_t ordered = find_exact_step(ow);
    bool is_ordered_soon = ordered >= 0 && ordered <= ow->complete_step + SOON_STEPS;
    raise_to(&member->values[MEET_PLACE], step.b);
    raise_to(&member->values[MEET_NEGATED_PLACE], -step.b);
    mark_place(ow, BEAT_STEP);
    set_limit(member, rank);
    if (!rank->file && asks)
        answer(rank, (struct wire_head){.kind = SCRIPT_GO,
                                        .a = step.a,
                                        .b = copies_are_due(ow) || is_ordered_soon});
    if (!rank->file)
        return;
    const int fds[] = {rank->file->fd, member->snapshot.ranks[rank->part].roles_fd};
    struct wire_head head = {.kind = SCRIPT_SAVE,
                             .code = !rank->holds && may_run_ahead(member),
                             .a = step.a,
                             .b = rank->holds};
    wire_send(rank->process->socket, head, &target, sizeof target, fds, 2);
}

/* Returns once each rank has ended the next step with its snapshot, or has exited. */
static void serve_step(struct member *member)
{
    bool awaits_more = true;
    member->step = member->ow->complete_step + 1;
    memset(member->values, 0, sizeof member->values);
    member->values[MEET_PLACE] = member->values[MEET_NEGATED_PLACE] = INT64_MIN;
    for (struct rank *rank = member->ranks; rank < member->ranks_end; rank++)
        rank->awaited = AWAITS_STEP;
    if (member->trails)
        skip_to_slowest(member);
    for (bool has_heard = member->trails; awaits_more && (has_heard || hear_ranks(member));
         has_heard = false) {
        awaits_more = false;
        for (struct rank *rank = member->ranks; rank < member->ranks_end; rank++) {
            if (may_serve(member, rank))
                serve_rank(member, rank);
            awaits_more |= rank->awaited != AWAITS_NOTHING;
        }
    }
}

/* A copy of ranks at different places would restore messages that no rank is going to receive. */
static void compare_places(struct member *member, const int64_t values[MEET_COUNT])
{
    char text[WARNING_BYTES];
    if (member->is_apart || values[MEET_PLACE] == -values[MEET_NEGATED_PLACE])
        return;
    member->is_apart = true;
    snprintf(text, sizeof text,
             "the ranks are in different turns of their loops after step %lld, as with uneven "
             "inputs: no later step is saved",
             (long long)member->ow->complete_step);
    if (member->ow->role.rank == 0)
        news_tell_once(member->ow, "unsaved", text);
}

/* Waits a little for witness steps that are under way, unless not even one can end in that time. */
static void await_witnesses(struct member *member, double begin_s)
{
    int64_t steps = member->ow->complete_step - member->restored_step - 1;
    double end_s = clock_now_s() + witness_s;
    if (steps > 0 && (begin_s - member->stepped_s) / (double)steps > end_s - begin_s)
        return;
    heed_all(member);
    for (bool awaits_more = true; awaits_more && clock_now_s() < end_s;) {
        awaits_more = false;
        rank_processes_wait(member->processes, IDLE_NS, true);
        for (struct rank *rank = member->ranks; rank < member->ranks_end; rank++) {
            while (rank_process_receive(member->processes, rank->process, &member->message))
                rank->process->is_heeded = member->message.head.kind != SCRIPT_WITNESSED;
            awaits_more |= rank->process->is_heeded && !rank->process->has_ended;
        }
    }
}

/* Writes the checkpoint of a stop, while the script computes witness steps. These steps change its
 * variables. So if the checkpoint fails, the task goes on from a copy of the snapshot. */
static void stop_with_witnesses(struct member *member)
{
    struct onward *ow = member->ow;
    double begin_s = clock_now_s();
    int64_t nothing = 0;
    for (const struct rank *rank = member->ranks; rank < member->ranks_end; rank++)
        answer(rank, (struct wire_head){.kind = SCRIPT_WITNESS, .a = ow->complete_step});
    if (!advance(member, ONWARD_STEP)) {
        if (ow->end.is_known)
            await_witnesses(member, begin_s);
        return;
    }
    copies_write_now(ow);
    await_witnesses(member, begin_s);
    member->is_over |= !team_max(&member->team, &nothing, 1);
    if (member->is_over)
        return;
    news_tell(ow, "restart",
              "the checkpoint has failed: onward tries again, from a copy of the same step");
    failure_start_again(member);
}

/* A rank may find a difference after another one has repeated all of its steps. */
static void note_verified(struct member *member, const int64_t values[MEET_COUNT])
{
    if (values[MEET_IS_UNVERIFIED])
        return;
    if (member->ow->role.rank == 0)
        retries_succeed(member->ow->run.path, member->retries);
    member->retries.attempt = 0;
}

static int map_snapshots(struct member *member)
{
    for (const struct rank *rank = member->ranks; rank < member->ranks_end; rank++) {
        struct snapshot_rank *own = &member->snapshot.ranks[rank->part];
        uint64_t offset = member->room.ranks[rank->part].files.offset, file_bytes = 0;
        int code = snapshot_file_map(rank->file, &file_bytes, &member->ow->error);
        if (code != ONWARD_OK)
            return code;
        own->part = (struct script_part *)(rank->file->bytes + offset);
        own->room_bytes = file_bytes > offset ? file_bytes - offset : 0;
    }
    return ONWARD_OK;
}

static void look_for_nan(struct member *member)
{
    uint64_t found = 0;
    const char *name = "the weights";
    for (struct rank *rank = member->ranks; rank < member->ranks_end; rank++) {
        found |= weights_find_nan(&rank->weights, member->snapshot.ranks[rank->part].part);
        name = *rank->weights.nan_name ? rank->weights.nan_name : name;
    }
    nan_look_note(member->ow, member->ow->complete_step, found, name);
}

/* Returns whether the snapshots of all ranks make a whole state, which the runtime then has. */
static bool lend_snapshot(struct member *member, const int64_t values[MEET_COUNT])
{
    struct onward *ow = member->ow;
    int64_t filled_ns = clock_ns();
    bool is_whole = !values[MEET_LACKS_BYTES];
    if (!failure_check(member, map_snapshots(member)) ||
        !failure_check(member, snapshot_reduce(&member->snapshot, ow, &member->team, &is_whole)))
        return false;
    int64_t wants_plan = room_wants_plan(&member->room, &member->snapshot);
    member->is_over |= !team_max(&member->team, &wants_plan, 1) ||
                       (wants_plan && !room_plan(&member->room, &member->team, &member->snapshot));
    if (!is_whole || member->is_over)
        return false;
    look_for_nan(member);
    /* The snapshot of a large checkpoint is a copy for nothing. */
    if (member->room.is_large && values[MEET_GOES_ON] && !values[MEET_IS_UNVERIFIED] &&
        !values[MEET_IS_SHARD])
        copies_advance(ow);
    for (uint32_t i = 0; i < member->snapshot.count; i++) {
        const struct snapshot_file *file = member->ranks[i].file;
        struct script_part *part = member->snapshot.ranks[i].part;
        uint64_t offset = member->room.ranks[i].files.offset;
        own_state_lend(
            ow, i,
            &(struct own_loan){.bytes = part,
                               .size = part->size,
                               .file = {file->fd, file->path, offset, file->pinned_bytes},
                               .filling_ns = values[MEET_FILLING_NS],
                               .filled_ns = filled_ns,
                               .is_shard = file->tier == STORAGE_NOWHERE,
                               .gets_no_copy = values[MEET_IS_SHARD],
                               .is_large = member->room.is_large});
    }
    return true;
}

/* All scripts have loaded their states by the first meeting. */
static void keep_room(struct member *member, const int64_t values[MEET_COUNT])
{
    snapshot_end_restore(&member->snapshot);
    if (worker_shared_flight(member->ow).bytes == 0)
        own_state_drop_restored(member->ow);
    if (values[MEET_WANTS_PLAN])
        member->is_over |= !room_plan(&member->room, &member->team, &member->snapshot);
    member->has_room =
        !values[MEET_LACKS_ROOM] &&
        !(member->room.is_large && (values[MEET_WANTS_PLAN] || !values[MEET_LACKS_SNAPSHOT]));
}

static bool meet(struct member *member)
{
    int64_t *values = member->values;
    values[MEET_IS_STOPPED] = member->is_stopped;
    values[MEET_WANTS_PLAN] = room_wants_plan(&member->room, &member->snapshot);
    for (const struct rank *rank = member->ranks; rank < member->ranks_end; rank++) {
        values[MEET_LACKS_ROOM] |=
            rank->is_verified ? !room_prepare(&member->room, rank->part) : member->room.is_large;
        values[MEET_LACKS_SNAPSHOT] |= !rank->has_saved;
        values[MEET_GOES_ON] |= !rank->holds;
        values[MEET_LACKS_COUNTER] |= !rank->process->counter;
        values[MEET_IS_UNVERIFIED] |= !rank->is_verified;
    }
    return team_max(&member->team, values, MEET_COUNT);
}

static void release_ranks(struct member *member)
{
    for (struct rank *rank = member->ranks; rank < member->ranks_end; rank++) {
        if (rank->holds && !member->is_over)
            answer(rank, (struct wire_head){.kind = SCRIPT_GO, .a = member->ow->complete_step});
        if (rank->file)
            rank->file->is_handed_out = false;
        rank->file = NULL;
        rank->has_saved = rank->holds = false;
        if (!rank->last.file)
            weights_clear(&rank->weights);
    }
}

/* Returns false if no step follows. */
static bool follow_step(struct member *member)
{
    struct onward *ow = member->ow;
    const int64_t *values = member->values;
    serve_step(member);
    timeouts_note_step(member);
    bool runs = values[MEET_RUNS];
    if (member->is_over || !meet(member))
        return failure_check(member, ONWARD_ERR_LOST);
    if (values[MEET_IS_STOPPED]) { /* Only now, since mpirun kills all when one member exits. */
        onward_give_up(ow, ONWARD_ERR_STOPPED, "stopped before the script's first step");
        return failure_check(member, ONWARD_ERR_LOST);
    }
    member->trails = !values[MEET_LACKS_COUNTER];
    for (const struct rank *rank = member->ranks; rank < member->ranks_end; rank++)
        if (rank->file && rank->process->counter && !rank->holds)
            answer(rank, (struct wire_head){.kind = SCRIPT_GO, .a = ow->complete_step});
    if (!values[MEET_RUNS])
        tell_if_untrained(
            member, "unsaved",
            "no training of PyTorch was found in the script, so onward has saved nothing");
    if (!runs)
        begin_first_step(member);
    member->has_last = !values[MEET_RUNS] && last_snapshot_lend(member, lend_snapshot);
    if (!values[MEET_RUNS] || (!runs && !advance(member, OWN_STATE_WANTED)))
        return false;
    compare_places(member, values);
    bound_stop(member, !values[MEET_CANNOT_SAVE] && !member->is_apart);
    note_verified(member, values);
    if (values[MEET_GOES_ON])
        worker_checkpoint_note_gone_on(ow);
    else
        worker_checkpoint_note_together(ow);
    keep_room(member, values);
    bool has_state = !values[MEET_LACKS_SNAPSHOT] && !member->is_apart && !member->is_over &&
                     lend_snapshot(member, values);
    if (!has_state)
        own_state_pass(ow);
    else if (worker_checkpoint_is_due(ow))
        member->checkpoint_step = ow->complete_step;
    if (has_state && !values[MEET_GOES_ON] && !member->is_over)
        stop_with_witnesses(member);
    else
        advance(member, ONWARD_STEP);
    release_ranks(member);
    return !member->is_over;
}

/* The state may have come from copies of a step that has a checkpoint too. No other one follows. */
static bool has_checkpoint(const struct onward *ow)
{
    struct checkpoint_entry *entries = NULL;
    size_t count = 0;
    bool is_found = false;
    if (checkpoint_list(ow->run.path, ow->options.task, &entries, &count, NULL) == ONWARD_OK)
        for (size_t i = 0; i < count; i++)
            is_found |= entries[i].usable && entries[i].id.step == ow->complete_step;
    free(entries);
    return is_found;
}

/* The members crowd the remaining hosts, without their scripts. The launcher replaces them once it
 * has another host. */
static void await_replacement(struct member *member)
{
    struct onward *ow = member->ow;
    const char *given = getenv(SCRIPT_WAIT_VARIABLE);
    double wait_s = given ? strtod(given, NULL) : 0, end_s = clock_now_s() + wait_s;
    if (ow->role.rank == 0)
        news_tell_message(ow, wait_s > 0 ? MESSAGE(WAITING_FOR_SPARE, "%lld %g",
                                                   (long long)ow->complete_step, wait_s)
                                         : MESSAGE(NO_SPARE, "%lld", (long long)ow->complete_step));
    bool was_saved = ow->complete_step == 0 || has_checkpoint(ow);
    for (; poll_task(member); sleep_ns(IDLE_NS)) {
        bool is_saved = was_saved || ow->state->copies.saved_step >= ow->complete_step;
        mark_place(ow, BEAT_FINAL);
        rest(member, !is_saved);
        if (member->is_stopped ||
            clock_now_s() > end_s + (is_saved ? 0 : ow->options.reform_limit_s + 600))
            onward_give_up(ow, ONWARD_ERR_STOPPED, "too few hosts are left for the ranks");
    }
}

/* Other programs of the job step may follow the training. A failure among them goes back to the
 * newest copy, and a stop keeps that copy. */
static void await_step_end(struct member *member)
{
    struct rank_processes *all = member->processes;
    while (all->is_of_step && !all->step.has_step_ended && !member->is_over && poll_task(member)) {
        mark_place(member->ow, BEAT_FINAL);
        worker_checkpoint_report(member->ow);
        rank_processes_wait(all, IDLE_NS, false);
    }
}

static int publish_files(void *context, uint32_t part, struct error *error)
{
    const struct member *member = context;
    const struct snapshot_rank *rank = &member->snapshot.ranks[part];
    return step_rank_publish_files(&member->processes->step, member->ow->run.path, rank->number,
                                   rank->part, error);
}

static bool admit_ranks(struct member *member)
{
    struct onward *ow = member->ow;
    int64_t nothing = 0;
    if (!failure_check(member, background_for_each(member->snapshot.count, publish_files, member,
                                                   &ow->error)) ||
        !team_max(&member->team, &nothing, 1))
        return failure_check(member, ONWARD_ERR_LOST);
    if (ow->role.rank == 0)
        step_rank_announce();
    return true;
}

static bool start(struct member *member, struct rank_order *order)
{
    struct onward *ow = member->ow;
    struct snapshot *snapshot = &member->snapshot;
    const struct rank_settings *settings = member->processes->settings;
    int64_t port = ow->role.rank > 0 ? 0 : settings->port ? settings->port : rank_free_port();
    member->has_restored = epoch_action(ow)->source != SOURCE_FRESH;
    if (!failure_check(member, snapshot_open(snapshot, ow)) ||
        !failure_check(member, room_open(&member->room, ow, &ow->error)) ||
        !team_max(&member->team, &port, 1))
        return false;
    order->port = (uint32_t)port;
    for (uint32_t i = 0; member->has_restored && i < snapshot->count; i++) {
        const struct own_file *file = own_state_restored_file(ow, i);
        snapshot->ranks[i].part = (struct script_part *)(file->base + file->offset);
        snapshot->ranks[i].room_bytes = file->size;
    }
    return failure_check(member, rank_processes_begin(member->processes, order, &ow->error)) &&
           (!member->has_restored ||
            failure_check(member, snapshot_restore(snapshot, ow, &member->team))) &&
           (!member->processes->is_of_step || admit_ranks(member));
}

void member_work(struct onward *ow, struct rank_processes *processes, struct retries retries)
{
    static struct member member;
    struct rank_order order;
    struct onward_role role;
    member = (struct member){.ow = ow,
                             .processes = processes,
                             .ranks_end = member.ranks,
                             .retries = retries,
                             .team = {ow->role.comm, pause_in_meeting, &member},
                             .has_room = true,
                             .begun_s = clock_now_s(),
                             .alive_s = clock_now_s(),
                             .restored_step = ow->complete_step};
    for (uint32_t i = 0; i < own_state_shard_count(ow); i++)
        *member.ranks_end++ = (struct rank){
            .part = i,
            .process = rank_processes_add(processes, (int32_t)own_state_shard(ow, i).index),
            .is_verified = ow->complete_step == 0};
    mark_place(ow, BEAT_FINAL); /* Only --hang limits the setup, after --start-limit. */
    bool has_whole_nodes = placement_find(ow, processes->settings, &order);
    if (processes->is_of_step ? processes->step.number == 0 : !has_whole_nodes)
        await_replacement(&member);
    else if (start(&member, &order))
        while (follow_step(&member))
            ;
    await_step_end(&member);
    rank_processes_close(processes);
    member.has_last &= !member.is_over;
    if (member.has_last) { /* Any worker's end may finish the task, so each one tells first. */
        own_state_keep_last(ow);
        worker_send(ow, &(struct message){.kind = MESSAGE_HAS_LAST});
    } else {
        room_close(&member.room);
    }
    atomic_store(&ow->marks.now.program, 0);
    if (!member.is_over)
        onward_finish(ow);
    for (int verdict; (verdict = onward_next(ow, &role)) > ONWARD_DONE;) {
        if (verdict == ONWARD_STEP) /* The lineup has changed, which fixed ranks cannot follow. */
            failure_exit(&member, SIGKILL, 0);
        if (verdict == OWN_STATE_WANTED)
            own_state_pass(ow);
    }
    if (member.has_last)
        room_close(&member.room);
}
