/* member.c - see member.h.
 *
 *     the script                 its member
 *     runs its setup             rests at the restored step, which it can save by itself
 *     ends a step, and asks      answers at once whether a copy or checkpoint is due
 *     writes its snapshot,       meets the other members, and writes the copy if all have one
 *       and computes on
 *     computes witness steps     writes the checkpoint of a stop
 *     exits with status 0        goes on meeting, until all scripts have
 *
 * The script waits for no other rank here, so onward adds no barrier to its steps. A rank with the
 * block passes most steps without asking (step_counter.h). The members then trail the slowest rank,
 * and meet only at the steps at which they happen to look. */
#include "fixed_ranks/member.h"

#include <jansson.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "apps/gang/gang_address.h"
#include "base/say.h"
#include "fixed_ranks/news.h"
#include "fixed_ranks/placement.h"
#include "fixed_ranks/protocol.h"
#include "fixed_ranks/room.h"
#include "fixed_ranks/snapshot.h"
#include "runtime/controller/control.h"
#include "runtime/member/options.h"
#include "runtime/state/state.h"
#include "runtime/worker/worker.h"
#include "store/checkpoint/checkpoint.h"
#include "store/rundir/rundir_completion.h"

enum { IDLE_NS = 20000000, FIRST_PAUSE_NS = 250000, MOST_DOUBLINGS = 6, REST_AGAIN_NS = 200000000 };

/* A script with short epochs prepares for a save only when one is so near. */
enum { SOON_STEPS = 256, NEAR_STEPS = 2 };

/* A rank often fails only because another one has died. That death is to be reported first. */
static const double others_first_s = 1;
/* Witness steps delay a stop by no more than this. */
static const double witness_s = 2;

struct member {
    struct onward *ow;
    struct rank_process *process;
    struct retries retries;
    struct snapshot snapshot;
    struct room room;
    struct snapshot_file *file; /* The script has it for this step's snapshot; NULL: none. */
    bool has_room;              /* All ranks had a file for a copy, at the last meeting. */
    struct team team;
    uint64_t restored_bytes; /* of the part that is still in the runtime's buffer; 0: none */
    int64_t restored_step;
    int64_t rest_ns;                   /* when to ask for a checkpoint of the restored step again */
    double alive_s;                    /* when the script began, or one of its loops last turned */
    double failed_s;                   /* when an exception reached the script's top, or 0 */
    char error[SCRIPT_TEXT_BYTES + 1]; /* that exception */
    enum script_stage stage;           /* in which it came */
    double stepped_s;                  /* when the first step of this start ended */
    bool is_welcomed, has_arrived, has_stepped, is_over;
    bool is_verified; /* The steps since the restored one have repeated, or nothing was restored. */
    bool is_stopped;  /* before the task's first step */
    bool is_apart;    /* The ranks have been at different places after the same step. */
    bool trails;      /* All ranks have a counter. */
    int64_t asked_step; /* Such a rank waits at this step, which the members have not reached; 0:
                           none. */
    struct wire_message message;
};

/* The values of a meeting. The members learn the maximum of each. */
enum {
    MEET_RUNS,
    MEET_IS_STOPPED,
    MEET_LACKS_SNAPSHOT,
    MEET_PLACE,
    MEET_NEGATED_PLACE,
    MEET_FILLING_NS,
    MEET_GOES_ON,
    MEET_IS_UNVERIFIED,
    MEET_LACKS_BYTES, /* A script has written only its table. */
    MEET_IS_SHARD,    /* A snapshot lies in the run directory. */
    MEET_LACKS_ROOM,
    MEET_WANTS_PLAN,
    MEET_LACKS_COUNTER,
    MEET_COUNT
};

_Noreturn static void die(struct member *member, int signal_number, int exit_status)
{
    rank_process_close(member->process, false);
    if (signal_number == 0) {
        marks_tell_exit(member->ow, exit_status);
        _exit(exit_status);
    }
    if (signal_number == SIGSEGV || signal_number == SIGABRT || signal_number == SIGBUS) {
        setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        signal(signal_number, SIG_DFL);
        raise(signal_number);
    }
    raise(SIGKILL);
    _exit(1);
}

/* Ends the task without a restart. */
_Noreturn static void abort_task(struct member *member, int exit_status)
{
    rank_process_close(member->process, false);
    marks_ask_launcher(member->ow, NOTICE_ABORT, exit_status);
    _exit(exit_status);
}

/* Ends this start, without counting against this member's host. */
_Noreturn static void start_again(struct member *member)
{
    marks_ask_launcher(member->ow, NOTICE_REPEAT, 0);
    die(member, 0, 1);
}

static bool check(struct member *member, int code)
{
    if (code != ONWARD_OK && code != ONWARD_ERR_LOST) {
        say("rank %d: %s", member->ow->role.rank, onward_text(member->ow));
        abort_task(member, onward_exit_code(code));
    }
    member->is_over |= code != ONWARD_OK;
    return !member->is_over;
}

_Noreturn static void take_difference(struct member *member, const char *text, bool is_proof)
{
    char reason[SCRIPT_TEXT_BYTES];
    struct onward *ow = member->ow;
    bool tries_again = (is_proof ? retries_advance : retries_doubt)(
        ow->run.path, member->retries, ow->run.incarnation, member->restored_step, text);
    news_tell(ow, "warning", text);
    snprintf(
        reason, sizeof reason,
        "the script does not come back to step %lld as it was there. All saved state is kept. "
        "onward.keep() in the script names state that onward missed; " SCRIPT_UNCHECKED_VARIABLE
        "=1 lets a resume go on all the same",
        (long long)member->restored_step);
    news_tell(ow, tries_again ? "restart" : "end",
              !tries_again ? reason
              : is_proof && member->retries.attempt > 0
                  ? "onward starts the script again, from an older state"
                  : "onward restores the state once more, to see whether the script varies");
    start_again(member);
}

/* Returns if the script's exception is an ordinary failure, and not that of a restore. */
static void take_error(struct member *member)
{
    struct onward *ow = member->ow;
    enum news_verdict verdict =
        news_tell_error(ow, member->error, member->stage, member->restored_step);
    if (verdict == NEWS_END)
        retries_give_up(ow->run.path, member->retries);
    else if (verdict == NEWS_RESTART && member->retries.attempt == 0)
        retries_doubt(ow->run.path, member->retries, ow->run.incarnation, member->restored_step,
                      member->error);
    if (verdict != NEWS_BLAME)
        start_again(member);
}

/* Returns the newest step that the rank has passed without asking, or 0. */
static int64_t passed_step(const struct member *member)
{
    return member->process->counter ? atomic_load(&member->process->counter->passed) : 0;
}

/* The members trail their ranks, and the report of a failure is to name the rank's own step. */
static void catch_up(struct member *member)
{
    struct onward *ow = member->ow;
    if (passed_step(member) <= ow->complete_step)
        return;
    own_state_skip_to(ow, passed_step(member) + 1);
    mark_step(ow, ow->complete_step);
    worker_report(ow);
}

/* An error before the first step would come again, unless the user expects otherwise. */
static void look_at_end(struct member *member)
{
    const struct runner_result *result = &member->process->result;
    if (!member->process->has_ended || member->is_stopped ||
        (result->exit_status == 0 && result->signal == 0))
        return;
    catch_up(member);
    if (result->signal == SIGKILL)
        room_note_kill(&member->room);
    double wait_s = others_first_s - (member->failed_s > 0 ? clock_now_s() - member->failed_s : 0);
    if (result->signal == 0 && wait_s > 0)
        sleep_s(wait_s);
    char ended[32] = "";
    if (result->signal != 0 && member->process->is_of_step)
        step_rank_name_end(&member->process->step, member->process->pid, ended, sizeof ended);
    else
        notice_name_end(result->exit_status, result->signal, ended, sizeof ended);
    news_tell_end(member->ow, ended, result->signal == 0 ? member->error : "");
    if (result->signal == 0 &&
        (member->stage == SCRIPT_ON_PURPOSE ||
         (member->ow->complete_step == 0 && member->process->settings->max_restarts == 0)))
        abort_task(member, result->exit_status);
    if (result->signal == 0 && member->error[0])
        take_error(member);
    die(member, result->signal, result->exit_status);
}

/* A script that is gone shows in its runner's result. */
static void answer(struct member *member, struct wire_head head)
{
    wire_send(member->process->socket, head, NULL, 0, NULL, 0);
}

static void welcome(struct member *member)
{
    struct onward *ow = member->ow;
    const char *unchecked = getenv(SCRIPT_UNCHECKED_VARIABLE);
    bool has_disk;
    int spill_fd = room_open_spill(&member->room, &has_disk);
    check(member, spill_fd < 0 ? ow->error.code : ONWARD_OK);
    json_t *facts = json_pack(
        "{s:b, s:i, s:i, s:I, s:b, s:b, s:s?, s:I}", "has_disk", has_disk, "rank", ow->role.rank,
        "ranks", ow->role.size, "start", (json_int_t)ow->run.incarnation, "is_careful",
        member->retries.attempt > 0, "is_unchecked", unchecked && !strcmp(unchecked, "1"), "drill",
        getenv(SCRIPT_DRILL_VARIABLE), "rewound", (json_int_t)rundir_read_rewind_at(ow->run.path));
    char *text = json_dumps(facts, JSON_COMPACT);
    json_decref(facts);
    if (!text)
        check(member, error_set(&ow->error, ONWARD_ERR_MEMORY, "no memory to start the script"));
    const struct own_file *part = own_state_restored_file(ow);
    const int fds[] = {spill_fd, part->fd, member->snapshot.roles_fd, member->snapshot.fetched_fd};
    struct wire_head head = {.kind = SCRIPT_WELCOME,
                             .code = SCRIPT_VERSION,
                             .a = member->restored_step,
                             .b = (int64_t)part->offset};
    wire_send(member->process->socket, head, text, text ? strlen(text) : 0, fds,
              part->base ? 4 : 1);
    close(spill_fd);
    free(text);
    member->is_welcomed = true;
    if (member->process->is_of_step)
        step_rank_watch(&member->process->step, member->process->pid);
    /* `onward stacks` and the search for stopped processes look at this process. */
    atomic_store(&ow->marks.now.program, member->process->pid);
}

/* A new copy would displace the one that a second attempt needs, so it waits until the restore is
 * verified. A large copy is left to a checkpoint that follows soon, because that one could find no
 * file otherwise. */
static bool may_copy(const struct member *member)
{
    struct copies_outlook outlook = copies_outlook(member->ow);
    int64_t steps_left = worker_checkpoint_step(member->ow) - member->ow->complete_step;
    bool gives_way = member->room.is_large && steps_left > 0 && steps_left <= outlook.interval / 2;
    return member->is_verified && !member->ow->state->copies.is_off &&
           (outlook.is_each_step || (member->has_room && !gives_way));
}

/* The rank has to ask at the next step that may be saved. While a copy is written, the step of the
 * next one is known only if the interval is fixed. A rehearsed fault needs each step. */
static void set_limit(const struct member *member)
{
    const struct onward *ow = member->ow;
    if (!member->process->counter || !member->has_stepped || ow->faults)
        return;
    int64_t fixed = copies_outlook(ow).is_each_step ? 1 : ow->options.local_steps;
    int64_t ordered = worker_checkpoint_step(ow), limit = ow->state->copies.next_step;
    if (member->file && limit <= ow->complete_step)
        limit = fixed > 0 ? (ow->complete_step / fixed + 1) * fixed : INT64_MAX;
    if (!may_copy(member))
        limit = INT64_MAX;
    atomic_store(&member->process->counter->limit,
                 ordered > ow->complete_step && ordered < limit ? ordered : limit);
}

/* Returns false once the task has ended. */
static bool poll_task(struct member *member)
{
    worker_poll(member->ow);
    set_limit(member);
    if (member->ow->end.is_known || transport_loss_seen(member->ow->transport))
        member->is_over = true;
    return !member->is_over;
}

static bool pause_in_meeting(void *context, uint32_t turn)
{
    struct member *member = context;
    rank_process_wait(
        member->process,
        (int64_t)FIRST_PAUSE_NS << (turn / 4 < MOST_DOUBLINGS ? turn / 4 : MOST_DOUBLINGS), false);
    look_at_end(member);
    room_watch(&member->room, member->process->pid);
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
    if (member->restored_bytes > 0)
        own_state_end(ow); /* The part still has what was restored. */
    else
        own_state_pass(ow);
    member->restored_bytes = 0;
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

/* Returns true for a message that the caller has to handle. */
static bool take_message(struct member *member)
{
    struct onward *ow = member->ow;
    switch (member->message.head.kind) {
    case SCRIPT_ALIVE:
        member->alive_s = clock_now_s();
        mark_place(ow, member->has_stepped ? BEAT_STEP : BEAT_FINAL);
        return false;
    case SCRIPT_WARNING:
        news_tell(ow, member->message.head.code ? "unsaved" : "warning", member->message.bytes);
        return false;
    case SCRIPT_ARRIVED:
        member->has_arrived = true;
        copies_restart_clock(ow);
        if (member->message.head.code == 1 && ow->role.rank == 0)
            news_tell(ow, "remark", "this restore is not checked");
        return false;
    case SCRIPT_VERIFIED:
        member->is_verified = true;
        return false;
    case SCRIPT_FAILS:
        member->failed_s = clock_now_s();
        member->stage = member->message.head.code;
        snprintf(member->error, sizeof member->error, "%.*s", SCRIPT_TEXT_BYTES,
                 member->message.bytes);
        return false;
    case SCRIPT_DIFFERS:
        take_difference(member, member->message.bytes, member->message.head.code == 0);
    case SCRIPT_RESTART:
        news_tell(ow, "restart", member->message.bytes);
        start_again(member);
    default:
        return true;
    }
}

/* Returns false if the script or the task has ended in place of that message, or if the rank has
 * passed a further step without asking. */
static bool await_message(struct member *member, enum script_message kind)
{
    struct rank_process *process = member->process;
    for (bool has_ended = false; !has_ended && poll_task(member);) {
        has_ended = process->has_ended;
        /* A long evaluation may follow a saved step, and must not delay the commit. */
        worker_checkpoint_report(member->ow);
        room_watch(&member->room, process->pid);
        if (!member->has_stepped)
            rest(member, false);
        /* --hang is chosen for steps. A setup may be silent for longer, as in its imports. */
        if (!member->has_stepped && clock_now_s() < member->alive_s + options_start_limit_s())
            mark_place(member->ow, BEAT_FINAL);
        if (member->is_stopped) {
            rank_process_close(process, true);
            break;
        }
        rank_process_wait(process, has_ended ? 0 : IDLE_NS, true);
        if (process->socket >= 0 && !member->is_welcomed)
            welcome(member);
        while (rank_process_receive(process, &member->message))
            if (take_message(member) && member->message.head.kind == (int32_t)kind)
                return true;
        if (kind == SCRIPT_STEP && passed_step(member) > member->ow->complete_step)
            break;
    }
    if (!member->is_over)
        look_at_end(member);
    return false;
}

/* Leaves the next step to serve in the message, or returns false if none follows. For ranks with
 * counters that is the newest step that all of them have ended. */
static bool await_step(struct member *member)
{
    struct onward *ow = member->ow;
    bool is_asked = member->asked_step == 0 && await_message(member, SCRIPT_STEP);
    if (!member->process->counter)
        return is_asked;
    member->asked_step = is_asked ? member->message.head.a : member->asked_step;
    int64_t reached = member->asked_step > 0 ? member->asked_step : passed_step(member);
    int64_t negated = member->trails ? -reached : 0;
    if (!poll_task(member) || (member->trails && !team_max(&member->team, &negated, 1)))
        member->is_over = true;
    int64_t step = -negated > ow->complete_step ? -negated : ow->complete_step + 1;
    if (member->is_over || reached < step)
        return false;
    own_state_skip_to(ow, step);
    member->message.head = (struct wire_head){.code = member->asked_step == step, .a = step};
    member->message.size = 0;
    member->asked_step = member->asked_step == step ? 0 : member->asked_step;
    return true;
}

/* Returns the file for the snapshot that is due, or NULL. */
static struct snapshot_file *take_file(struct member *member, struct script_target *target)
{
    struct onward *ow = member->ow;
    if (!(copies_are_due(ow) && may_copy(member)) && !worker_checkpoint_is_due(ow))
        return NULL;
    return room_take(&member->room,
                     !worker_checkpoint_is_due(ow) ? ROOM_FOR_COPY
                     : worker_checkpoint_stops(ow) ? ROOM_AT_ANY_COST
                                                   : ROOM_FOR_CHECKPOINT,
                     member->is_verified, target);
}

/* A copy that takes longer than a step must not hold up the script. The script can run ahead of its
 * member meanwhile, unless one of the next steps has to be saved. */
static bool may_run_ahead(const struct member *member)
{
    const struct onward *ow = member->ow;
    int64_t steps_left = worker_checkpoint_step(ow) - ow->complete_step;
    if (member->room.is_large)
        return !copies_outlook(ow).is_each_step && (steps_left <= 0 || steps_left > NEAR_STEPS);
    return (worker_checkpoint_step(ow) < 0 || steps_left > SOON_STEPS) &&
           ow->complete_step - ow->state->copies.begin_step >= SOON_STEPS;
}

static void await_snapshot(struct member *member, int64_t values[MEET_COUNT])
{
    const struct wire_message *saved = &member->message;
    if (!await_message(member, SCRIPT_SAVED) || saved->head.code == SCRIPT_SAVED_NOTHING)
        return;
    if (saved->head.code == SCRIPT_FOUND_NO_ROOM) {
        room_note_full(&member->room, member->file);
        return;
    }
    if (saved->size == sizeof member->file->pinned_bytes)
        memcpy(&member->file->pinned_bytes, saved->bytes, saved->size);
    values[MEET_LACKS_SNAPSHOT] = 0;
    values[MEET_LACKS_BYTES] = saved->head.code == SCRIPT_SAVED_TABLE;
    values[MEET_IS_SHARD] = member->file->tier == STORAGE_NOWHERE;
    values[MEET_FILLING_NS] = saved->head.b;
}

/* Answers a script that has ended a step, and takes its snapshot if one is due. Returns whether the
 * script waits for SCRIPT_GO. */
static bool serve_step(struct member *member, int64_t values[MEET_COUNT])
{
    struct onward *ow = member->ow;
    const struct wire_head step = member->message.head;
    double loss;
    if (member->message.size == sizeof loss)
        onward_metric(ow, "loss", *(double *)memcpy(&loss, member->message.bytes, sizeof loss));
    if (!member->has_stepped && !member->has_arrived)
        copies_restart_clock(ow);
    member->stepped_s = member->has_stepped ? member->stepped_s : clock_now_s();
    member->has_stepped = true;
    begin_first_step(member);
    if (!advance(member, OWN_STATE_WANTED))
        return false;
    struct script_target target;
    member->file = step.code == 1 && !member->is_apart ? take_file(member, &target) : NULL;
    bool holds = member->file && worker_checkpoint_is_due(ow) && worker_checkpoint_stops(ow);
    int64_t ordered = worker_checkpoint_step(ow);
    bool is_ordered_soon = ordered >= 0 && ordered <= ow->complete_step + SOON_STEPS;
    values[MEET_PLACE] = step.b;
    values[MEET_NEGATED_PLACE] = -step.b;
    set_limit(member);
    if (!member->file && (step.code == 1 || !member->process->counter))
        answer(member, (struct wire_head){.kind = SCRIPT_GO,
                                          .a = step.a,
                                          .b = copies_are_due(ow) || is_ordered_soon});
    if (!member->file)
        return false;
    const int fds[] = {member->file->fd, member->snapshot.roles_fd};
    struct wire_head head = {
        .kind = SCRIPT_SAVE, .code = !holds && may_run_ahead(member), .a = step.a, .b = holds};
    wire_send(member->process->socket, head, &target, sizeof target, fds, 2);
    await_snapshot(member, values);
    return holds;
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
        onward_warn(member->ow, text);
}

/* Waits a little for witness steps that are under way, unless not even one can end in that time. */
static void await_witnesses(struct member *member, double begin_s)
{
    struct rank_process *process = member->process;
    int64_t steps = member->ow->complete_step - member->restored_step - 1;
    double end_s = clock_now_s() + witness_s;
    if (steps > 0 && (begin_s - member->stepped_s) / (double)steps > end_s - begin_s)
        return;
    while (!process->has_ended && clock_now_s() < end_s) {
        rank_process_wait(process, IDLE_NS, true);
        while (rank_process_receive(process, &member->message))
            if (member->message.head.kind == SCRIPT_WITNESSED)
                return;
    }
}

/* Writes the checkpoint of a stop, while the script computes witness steps. Those have changed its
 * variables. So if the checkpoint fails, the task goes on from a copy of the snapshot. */
static void stop_with_witnesses(struct member *member)
{
    struct onward *ow = member->ow;
    double begin_s = clock_now_s();
    int64_t nothing = 0;
    answer(member, (struct wire_head){.kind = SCRIPT_WITNESS, .a = ow->complete_step});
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
    start_again(member);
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

/* Returns whether the snapshots of all ranks make a whole state, which the runtime then has. */
static bool lend_snapshot(struct member *member, const int64_t values[MEET_COUNT])
{
    struct onward *ow = member->ow;
    struct snapshot_file *file = member->file;
    uint64_t offset = member->room.files.offset, file_bytes = 0;
    int64_t filled_ns = clock_ns();
    bool is_whole = !values[MEET_LACKS_BYTES];
    if (!check(member, snapshot_file_map(file, &file_bytes, &ow->error)))
        return false;
    struct script_part *part = (struct script_part *)(file->bytes + offset);
    if (!check(member, snapshot_reduce(&member->snapshot, ow, &member->team, part,
                                       file_bytes > offset ? file_bytes - offset : 0, &is_whole)))
        return false;
    int64_t wants_plan = room_wants_plan(&member->room, member->snapshot.next_bytes);
    member->is_over |=
        !team_max(&member->team, &wants_plan, 1) ||
        (wants_plan && !room_plan(&member->room, &member->team, member->snapshot.next_bytes));
    if (!is_whole || member->is_over)
        return false;
    /* The snapshot of a large checkpoint is a copy for nothing. */
    if (member->room.is_large && values[MEET_GOES_ON] && !values[MEET_IS_UNVERIFIED] &&
        !values[MEET_IS_SHARD])
        copies_advance(ow);
    own_state_lend(ow,
                   &(struct own_loan){.bytes = part,
                                      .size = part->size,
                                      .file = {file->fd, file->path, offset, file->pinned_bytes},
                                      .filling_ns = values[MEET_FILLING_NS],
                                      .filled_ns = filled_ns,
                                      .is_shard = file->tier == STORAGE_NOWHERE,
                                      .gets_no_copy = values[MEET_IS_SHARD],
                                      .is_large = member->room.is_large});
    return true;
}

/* All scripts have loaded their states by the first meeting. */
static void keep_room(struct member *member, const int64_t values[MEET_COUNT])
{
    snapshot_end_restore(&member->snapshot);
    if (worker_shared_flight(member->ow).bytes == 0)
        own_state_drop_restored(member->ow);
    if (values[MEET_WANTS_PLAN])
        member->is_over |= !room_plan(&member->room, &member->team, member->snapshot.next_bytes);
    member->has_room =
        !values[MEET_LACKS_ROOM] &&
        !(member->room.is_large && (values[MEET_WANTS_PLAN] || !values[MEET_LACKS_SNAPSHOT]));
}

/* Returns false if no step follows. */
static bool follow_step(struct member *member)
{
    struct onward *ow = member->ow;
    bool runs = await_step(member);
    int64_t values[MEET_COUNT] = {runs, member->is_stopped, true, INT64_MIN, INT64_MIN, 0, 0};
    bool holds = runs && serve_step(member, values);
    values[MEET_WANTS_PLAN] = room_wants_plan(&member->room, member->snapshot.next_bytes);
    values[MEET_LACKS_ROOM] =
        member->is_verified ? !room_prepare(&member->room) : member->room.is_large;
    values[MEET_GOES_ON] = !holds;
    values[MEET_LACKS_COUNTER] = !member->process->counter;
    values[MEET_IS_UNVERIFIED] = !member->is_verified;
    if (member->is_over || !team_max(&member->team, values, MEET_COUNT))
        return check(member, ONWARD_ERR_LOST);
    if (values[MEET_IS_STOPPED]) { /* Only now, since mpirun kills all when one member exits. */
        onward_give_up(ow, ONWARD_ERR_STOPPED, "stopped before the script's first step");
        return check(member, ONWARD_ERR_LOST);
    }
    member->trails = !values[MEET_LACKS_COUNTER];
    if (member->file && member->process->counter && !holds)
        answer(member, (struct wire_head){.kind = SCRIPT_GO, .a = ow->complete_step});
    if (!runs)
        begin_first_step(member);
    if (!values[MEET_RUNS] || (!runs && !advance(member, OWN_STATE_WANTED)))
        return false;
    compare_places(member, values);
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
    if (has_state && !values[MEET_GOES_ON] && !member->is_over)
        stop_with_witnesses(member);
    else if (advance(member, ONWARD_STEP) && holds)
        answer(member, (struct wire_head){.kind = SCRIPT_GO, .a = ow->complete_step});
    if (member->file)
        member->file->is_handed_out = false;
    member->file = NULL;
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
    char text[WARNING_BYTES];
    snprintf(text, sizeof text,
             "too few hosts are left for the ranks: the task saves step %lld, and waits %g s for "
             "another host (--wait)",
             (long long)ow->complete_step, wait_s);
    if (ow->role.rank == 0)
        onward_warn(ow, text);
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
    struct rank_process *process = member->process;
    while (process->is_of_step && !process->step.has_step_ended && !member->is_over &&
           poll_task(member)) {
        mark_place(member->ow, BEAT_FINAL);
        worker_checkpoint_report(member->ow);
        rank_process_wait(process, IDLE_NS, false);
    }
}

static bool start(struct member *member, struct gang_order *order)
{
    struct onward *ow = member->ow;
    const struct gang_settings *settings = member->process->settings;
    const void *part = own_state_restored(ow, &member->restored_bytes);
    int64_t port = ow->role.rank > 0 ? 0 : settings->port ? settings->port : gang_free_port();
    member->restored_bytes = part ? member->restored_bytes : 0;
    if (!check(member, snapshot_open(&member->snapshot, &ow->error)) ||
        !check(member, room_open(&member->room, ow, &ow->error)) ||
        !team_max(&member->team, &port, 1))
        return false;
    order->port = (uint32_t)port;
    return check(member, rank_process_begin(member->process, ow->run.path, order, &ow->error)) &&
           (!part || check(member, snapshot_restore(&member->snapshot, ow, &member->team, part,
                                                    member->restored_bytes))) &&
           (!member->process->is_of_step ||
            check(member, step_rank_publish_files(&member->process->step, ow->run.path,
                                                  ow->role.rank, part, &ow->error)));
}

void member_work(struct onward *ow, struct rank_process *process, struct retries retries)
{
    static struct member member;
    struct gang_order order;
    struct onward_role role;
    member = (struct member){.ow = ow,
                             .process = process,
                             .retries = retries,
                             .team = {ow->role.comm, pause_in_meeting, &member},
                             .has_room = true,
                             .alive_s = clock_now_s(),
                             .is_verified = ow->complete_step == 0,
                             .restored_step = ow->complete_step};
    mark_place(ow, BEAT_FINAL); /* Only --hang limits the setup, after --start-limit. */
    bool has_whole_nodes = placement_find(ow, process->settings, &order);
    if (process->is_of_step ? process->step.number == 0 : !has_whole_nodes)
        await_replacement(&member);
    else if (start(&member, &order))
        while (follow_step(&member))
            ;
    await_step_end(&member);
    rank_process_close(process, false);
    snapshot_files_close(&member.room.files);
    atomic_store(&ow->marks.now.program, 0);
    if (!member.is_over)
        onward_finish(ow);
    for (int verdict; (verdict = onward_next(ow, &role)) > ONWARD_DONE;) {
        if (verdict == ONWARD_STEP) /* The lineup has changed, which fixed ranks cannot follow. */
            die(&member, SIGKILL, 0);
        if (verdict == OWN_STATE_WANTED)
            own_state_pass(ow);
    }
}
