/* control.c - the controller's messages, time, and its part in an epoch change. What it does on
 * behalf of the core is in control_act.c. */
#include "runtime/controller/control.h"
#include "runtime/controller/waits.h"
#include "runtime/member/fault.h"
#include "store/checkpoint/flush.h"

#include <string.h>

enum {
    IDLE_NS = 15000000,
    BUSY_NS = 1000000,
    GIVE_WAY_NS = 100000,
    REPORT_NS = 100000000,
    REQUEST_NS = 200000000,
    ANSWER_NS = 250000000,
    STATUS_NS = 500000000
};

static void take_report(struct onward *ow, const struct message *message)
{
    struct control *control = ow->control;
    control_take_metrics(ow, message);
    control_take_flights(ow, message);
    control_feed(ow, (struct controller_event){.type = EVENT_REPORT,
                                               .member = message->member,
                                               .step = message->step,
                                               .uncounted = message->uncounted,
                                               .epoch = message->epoch,
                                               .is_last = message->is_last,
                                               .needs = message->needs,
                                               .clean = true});
    bool is_of_epoch = message->epoch == controller_epoch(control->core);
    if (message->stall_s >= 0 && is_of_epoch)
        control_report_epoch(ow, message->stall_s);
    if (is_of_epoch)
        control_end_restore(ow, message->member);
    if (is_of_epoch && message->is_last)
        control_take_last_step(ow, message->step);
    control_take_pace(ow, message);
    fault_of_controller(ow, controller_best_step(control->core));
}

/* Tells the core the sender's step, before a message that may end the task is handled. The sender's
 * last report can be several steps old. */
static void note_step(struct onward *ow, const struct message *message, int64_t step)
{
    control_feed(ow, (struct controller_event){.type = EVENT_REPORT,
                                               .member = message->member,
                                               .step = step,
                                               .uncounted = message->uncounted,
                                               .epoch = message->epoch,
                                               .clean = true});
}

int64_t control_step_count(const struct onward *ow)
{
    return controller_get_policy(ow->control->core)->step_count;
}

bool control_has_shards(const struct control *control)
{
    for (uint32_t i = 0; i < control->array_count; i++)
        if (control->arrays[i].sharded)
            return true;
    return false;
}

static void take_arrays(struct onward *ow, const struct message *message, size_t size)
{
    size_t tail = message->array_count * sizeof(struct checkpoint_array);
    if (message->array_count > ONWARD_MAX_ARRAYS || size != sizeof *message + tail)
        return;
    memcpy(ow->control->arrays, message + 1, tail);
    ow->control->array_count = message->array_count;
    for (uint32_t i = 0; i < message->array_count; i++) {
        ow->control->arrays[i].data = NULL;
        ow->control->arrays[i].slabs = NULL;
    }
    /* A kept state has no copies. After an error the next lineup tries again, and until then the
     * launcher saves by a start of the program. */
    if (message->array_count > 0 && strcmp(ow->control->arrays->name, CHECKPOINT_KEPT_BYTES) != 0)
        (void)flush_describe(ow->run.path, ow->control->arrays, message->array_count, NULL);
}

void control_take_warning(struct onward *ow, const char *text)
{
    char *newest = ow->control->worker_warning;
    if (text[0] == '\0' || strncmp(newest, text, WARNING_BYTES) == 0)
        return;
    memcpy(newest, text, WARNING_BYTES);
    control_warn(ow, "%.255s", newest);
}

/* A shard of an earlier attempt may fail only because its directory was removed meanwhile. */
static void take_failure(struct onward *ow, const struct message *message)
{
    bool is_late = message->kind == MESSAGE_MISSED;
    if (!control_is_of_attempt(ow, message))
        return;
    if (!is_late) {
        control_warn(ow, "checkpoint of step %lld: %s", (long long)message->step, message->text);
        control_make_room(ow, message->code, message->step);
    }
    control_feed(ow, (struct controller_event){.type = EVENT_CHECKPOINT_FAILED,
                                               .member = is_late ? message->member : 0,
                                               .step = message->step,
                                               .epoch = message->epoch});
}

void control_take(struct onward *ow, const void *bytes, size_t size)
{
    const struct message *whole = bytes;
    if (size < sizeof *whole)
        return;
    struct message message = *whole; /* a copy, because control_feed() may re-enter here */
    switch (message.kind) {
    case MESSAGE_REPORT:
        take_report(ow, &message);
        break;
    case MESSAGE_SLABS:
        control_take_slabs(ow, whole, size);
        break;
    case MESSAGE_SHARD:
        control_take_shard(ow, whole, size);
        break;
    case MESSAGE_FAILED:
    case MESSAGE_MISSED:
        take_failure(ow, &message);
        break;
    case MESSAGE_FINAL_DONE:
        control_take_metrics(ow, &message);
        control_feed(ow, (struct controller_event){.type = EVENT_FINAL_WORK_DONE,
                                                   .member = message.member,
                                                   .step = message.step,
                                                   .epoch = message.epoch});
        break;
    case MESSAGE_ARRAYS:
        take_arrays(ow, whole, size);
        break;
    case MESSAGE_WARNING:
        control_take_warning(ow, message.text);
        break;
    case MESSAGE_COPIED:
        control_take_copied(ow, &message);
        break;
    case MESSAGE_WAITS:
        note_step(ow, &message, message.wait.step);
        control_take_wait(ow, &message);
        break;
    case MESSAGE_OCCUPIED:
        control_feed(ow,
                     (struct controller_event){.type = EVENT_OCCUPIED, .member = message.member});
        break;
    case MESSAGE_NAN:
        control_take_nan(ow, &message);
        break;
    case MESSAGE_RESTS:
        controller_save_resting(ow->control->core, message.step);
        break;
    case MESSAGE_HAS_LAST:
        controller_want_final_checkpoint(ow->control->core, true);
        break;
    case MESSAGE_GIVE_UP:
        note_step(ow, &message, message.step);
        message.text[sizeof message.text - 1] = '\0';
        onward_give_up(ow, message.code, message.text);
        break;
    default:
        break;
    }
}

/* An operator waits for the result of a request, so the controller does not sleep long between
 * the stages of that work. */
static void look_for_request(struct onward *ow, int64_t now_ns)
{
    ow->control->timers.request_ns = now_ns + REQUEST_NS;
    if (!control_take_request(ow))
        return;
    control_stay_awake(ow, ANSWER_NS);
    if (!controller_in_change(ow->control->core))
        ow->control->timers.request_ns = now_ns; /* more requests may be waiting */
}

void control_tick(struct onward *ow)
{
    struct control *control = ow->control;
    int64_t now_ns = clock_ns();
    if (!control->started || ow->end.is_known || control_ends(ow))
        return;
    if (now_ns >= control->timers.status_ns && control_is_fenced(ow))
        return;
    control_look_at_commit(ow);
    control_drop_lost_hosts(ow);
    control_feed(ow, (struct controller_event){.type = EVENT_TICK});
    control_serve(ow);
    control_look_at_newcomers(ow);
    control_change_overdue(ow);
    if (control_take_signal(ow))
        control_stop_for_signal(ow);
    if (now_ns >= control->timers.request_ns)
        look_for_request(ow, now_ns);
    if (now_ns >= control->timers.status_ns) {
        control->timers.status_ns = now_ns + STATUS_NS;
        control_look_at_world(ow);
        control_write_running(ow, now_ns);
    }
}

/* Without a record of the setup, only a restart by the launcher brings new members. */
static void rule_out_spawns(struct onward *ow, const struct change_report *reports, int count)
{
    const struct controller_policy *policy = controller_get_policy(ow->control->core);
    int i = 0;
    while (i < count && !*reports[i].setup_obstacle)
        i++;
    if (i == count || !policy->can_spawn)
        return;
    if (policy->replace == REPLACE_SPAWN && transport_has_fault_tolerance(ow->transport) &&
        !setup_find_scatter())
        control_warn(ow, "%s, so no process can be spawned: %s", reports[i].setup_obstacle,
                     policy->can_relaunch ? "a restart of all processes replaces a lost worker"
                                          : "only a spare can replace a lost worker");
    controller_stop_spawns(ow->control->core);
}

static void start_core(struct onward *ow, const struct change_report *reports, int count)
{
    struct control *control = ow->control;
    control->started = true;
    rule_out_spawns(ow, reports, count);
    struct controller_event start = {.type = EVENT_START, .member = 1};
    control_fill_start(ow, &start);
    control_feed(ow, start);
    control_note_cause(ow, "start");
    control_event(ow, "registered", json_pack("{s:i}", "members", count));
}

/* Fills in where the state comes from and which members need it. */
static void fill_source(struct onward *ow, const struct change_report *reports, int count,
                        struct opening *opening, const struct seat *seats)
{
    const struct controller_action *action = &ow->control->opened;
    opening->move_state = action->source == SOURCE_FRESH;
    bool is_held = action->source == SOURCE_HELD;
    if (is_held && control_chosen_copy(ow, &opening->copy))
        return;
    bool from_member = is_held || action->source == SOURCE_MEMBER;
    for (int i = 0; i < count; i++) {
        bool behind = is_held || !reports[i].clean || reports[i].complete_step != action->step;
        if (from_member && seats[i].rank >= 0 && behind)
            opening->move_state = true;
        if (from_member ? seats[i].member == action->member : seats[i].rank == 0)
            opening->source_seat = i;
    }
    opening->move_to_all =
        opening->move_state && from_member && seats[opening->source_seat].rank < 0;
    if (is_held)
        opening->held = reports[opening->source_seat].held;
}

/* Returns whether fewer workers may be tried if the layouts reject this size. On a task's first
 * start the user chose the size, so a rejection is an input error. */
static bool may_shrink(const struct onward *ow, const struct opening *opening)
{
    const struct control *control = ow->control;
    bool has_worked = controller_epoch(control->core) > 0 || control->before.epoch > 0 ||
                      opening->source != SOURCE_FRESH;
    return has_worked && opening->size > controller_get_policy(control->core)->min_workers;
}

static void report_all(struct onward *ow, const struct change_report *reports, int count,
                       const struct seat *seats)
{
    int64_t held = control_held_incarnation(ow, reports, count);
    for (int i = 0; i < count; i++) {
        const struct change_report *report = &reports[i];
        int64_t held_step = report->held.step;
        bool is_held = held > 0 && held_step >= 0 && report->held.incarnation == held;
        is_held = control_copies_held(ow, i, &held_step) || is_held;
        control_feed(ow, (struct controller_event){.type = EVENT_REPORT,
                                                   .member = seats[i].member,
                                                   .step = report->complete_step,
                                                   .uncounted = report->uncounted,
                                                   .clean = report->clean,
                                                   .epoch = report->seen_epoch,
                                                   .in_change = true,
                                                   .is_vacant = seats[i].is_vacant,
                                                   .is_forsaken = report->relay.is_forsaken,
                                                   .sharded = report->sharded,
                                                   .needs = report->needs,
                                                   .held_count = is_held ? 1 : 0,
                                                   .held = {{held_step, 0, 1, LEVEL_LOCAL}}});
    }
}

static bool are_same_arrays(const struct change_report *reports, int count)
{
    uint64_t signature = 0;
    for (int i = 0; i < count; i++) {
        if (reports[i].dedicated)
            continue;
        if (signature != 0 && reports[i].signature != signature)
            return false;
        signature = reports[i].signature;
    }
    return true;
}

static void check_arrays(struct onward *ow, const struct change_report *reports, int count)
{
    int refused = 0;
    while (refused < count && reports[refused].refusal[0] == '\0')
        refused++;
    if (refused < count)
        control_end(ow, reports[refused].refusal_code, reports[refused].refusal);
    else if (!are_same_arrays(reports, count))
        control_end(ow, ONWARD_ERR_INPUT,
                    "the workers protect different arrays; every worker has to call "
                    "onward_protect with the same arguments in the same order");
}

/* Returns whether a local copy holds the newest step on the host of every worker. Any of these
 * hosts may be the only one that the next incarnation uses. */
static bool is_kept(const struct onward *ow, const struct change_report *reports, int count,
                    const struct seat *seats)
{
    int64_t newest = 0;
    for (int i = 0; i < count; i++)
        newest = reports[i].complete_step > newest ? reports[i].complete_step : newest;
    for (int i = 0; i < count; i++) {
        const struct core_member *member = controller_find(ow->control->core, seats[i].member);
        bool has_it = reports[i].complete_step == newest;
        if (has_it ? !reports[i].clean || reports[i].fate != FATE_KEPT
                   : member && member->rank >= 0)
            return false;
    }
    return true;
}

static void feed_gathered(struct onward *ow, const struct change_report *reports, int count,
                          const struct seat *seats)
{
    struct lineup_sizes *avoided = &ow->control->avoided_sizes;
    *avoided = (struct lineup_sizes){0};
    for (int i = 0; i < count; i++)
        lineup_sizes_join(avoided, &reports[i].avoided_sizes);
    control_feed(ow, (struct controller_event){.type = EVENT_GATHERED,
                                               .clean = is_kept(ow, reports, count, seats),
                                               .avoided_sizes = avoided});
}

void control_decide(struct onward *ow, const struct change_report *reports, int count,
                    struct opening *opening, struct seat *seats)
{
    struct control *control = ow->control;
    if (!control->started) {
        control_find_reached_step(ow, reports, count);
        start_core(ow, reports, count);
    }
    control_find_checkpoint(ow);
    control_identify(ow, reports, count, seats);
    control_lose_missing(ow, reports, count, seats);
    control_settle_commit(ow); /* the core orders nothing once it knows of the change */
    control_choose_copies(ow);
    control_register_new(ow, reports, count, seats);
    control_recall_slow(ow);
    control_take_verdict(ow, reports, count);
    control_count_repeated(ow, reports, count, seats);
    check_arrays(ow, reports, count);
    report_all(ow, reports, count, seats);
    control->opened = (struct controller_action){0};
    if (!control_ends(ow))
        feed_gathered(ow, reports, count, seats);
    control_end_for_unlisted_host(ow);
    control_refuse_to_start_over(ow);
    *opening = (struct opening){.magic = OPENING_MAGIC,
                                .source = control->opened.source,
                                .size = control->opened.size,
                                .epoch = control->opened.epoch,
                                .step = control->opened.step,
                                .steps_lost = control->opened.steps_lost,
                                .source_member = control->opened.member,
                                .holds = control->opened.holds,
                                .incarnation = ow->run.incarnation,
                                .run_number = ow->run.number};
    control_tell_cause(ow, opening->cause);
    control_fill_seats(ow, reports, count, seats);
    if (control_ends(ow))
        control_fill_end(ow, reports, count, opening, seats);
    else if (control->opened.type != ACTION_OPEN_EPOCH)
        opening->kind = control->opened.type == ACTION_WAIT ? OPENING_WAIT : OPENING_AGAIN;
    else {
        fill_source(ow, reports, count, opening, seats);
        opening->saved = controller_checkpoint_step(control->core) >= opening->step;
        opening->state_bytes = control_state_bytes(reports, count, opening);
        opening->state_bytes += control_verified_bytes(ow, opening);
        opening->end.follows = opening->step == control_step_count(ow);
        opening->may_shrink = may_shrink(ow, opening);
        control_tell_restore(ow, opening);
    }
}

void control_refuse_size(struct onward *ow, uint32_t size)
{
    /* the member that knew the reason may be lost */
    bool is_told = ow->error.code == ONWARD_ERR_INPUT;
    control_warn(ow, "the program cannot be laid out for %u workers, fewer are tried: %.300s", size,
                 is_told ? ow->error.text : "no reason was given");
    control_feed(ow, (struct controller_event){.type = EVENT_SIZE_REFUSED, .count = size});
}

void control_opened(struct onward *ow, const struct seats *before)
{
    struct control *control = ow->control;
    control_make_shards(ow, control->opened.size, control->opened.epoch);
    control->cause[0] = '\0';
    control_feed(ow,
                 (struct controller_event){.type = EVENT_OPENED, .epoch = control->opened.epoch});
    if (ow->dedicated) /* A worker on the same core goes first, because the files below can wait. */
        sleep_ns(GIVE_WAY_NS);
    control_tell_origin(ow);
    control_tell_members(ow, before);
    control_tell_new_workers(ow, before);
    control_open_pace(ow);
    control_tell_service(ow);
    control_write_status(ow, "running");
    control_stay_awake(ow, REPORT_NS); /* a spawn waits for the first report */
}

void control_waits(struct onward *ow, const struct seats *before)
{
    control_forget_change(ow);
    control_tell_members(ow, before);
    control_write_status(ow, "running");
}

void control_stay_awake(struct onward *ow, int64_t for_ns)
{
    int64_t until_ns = clock_ns() + for_ns;
    if (until_ns > ow->control->timers.busy_ns)
        ow->control->timers.busy_ns = until_ns;
}

int64_t control_pause_ns(const struct onward *ow)
{
    bool is_busy = clock_ns() < ow->control->timers.busy_ns || control_awaits_change(ow);
    return is_busy ? BUSY_NS : IDLE_NS;
}
