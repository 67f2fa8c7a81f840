/* epoch.c - see epoch.h. */
#include "runtime/controller/epoch.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/keeper_call.h"
#include "base/say.h"
#include "runtime/controller/control.h"

/* Returns the time since the launcher saw the previous incarnation's last step. */
static double restart_stall_s(void)
{
    const char *text = getenv("ONWARD_STEPPED_AT");
    double stepped_at_s = text ? strtod(text, NULL) : 0;
    double stall_s = clock_since_1970_s() - stepped_at_s;
    return stepped_at_s > 0 && stall_s > 0 ? stall_s : 0;
}

/* The status lags behind. The launcher's heartbeats are newer, and traces are exact. */
void control_find_reached_step(struct onward *ow, const struct change_report *reports, int count)
{
    const char *text = getenv("ONWARD_REACHED_STEP");
    int64_t *step = &ow->control->before.step, heard = text ? strtoll(text, NULL, 10) : 0;
    *step = heard > *step ? heard : *step;
    for (int i = 0; i < count; i++) {
        int64_t traced = reports[i].traces.previous_step;
        if (traced >= 0 && (!ow->epoch->is_traced || traced < *step))
            *step = traced;
        ow->epoch->is_traced |= traced >= 0;
    }
}

bool control_knows_reached_step(const struct onward *ow)
{
    const struct run_status *before = &ow->control->before;
    bool was_saved = (before->exit_code >= 0 && before->step == before->checkpoint_step) ||
                     !strcmp(before->state, "restarting");
    bool has_begun = before->epoch > 0 || before->step > 0;
    return ow->control->told.epoch > 0 || !has_begun || was_saved || ow->epoch->is_traced;
}

/* A state that is kept after each step tells by itself how far the task got. */
static bool may_have_lost_more(const struct onward *ow)
{
    const struct epoch *story = ow->epoch;
    bool is_of_each_step =
        !story->is_of_copies || ow->options.host_failures > 0 || ow->occupant.is_relay;
    return !control_knows_reached_step(ow) && story->action.source != SOURCE_MEMBER &&
           !(story->action.source == SOURCE_HELD && is_of_each_step);
}

/* Returns whether any worker of the previous epoch is still a worker. */
static bool works_on(const struct onward *ow, const struct seats *seats)
{
    for (uint32_t i = 0; i < seats->count; i++) {
        const struct seat *now = &seats->list[i];
        const struct seat *was = seats_find(&ow->seats, now->member);
        if (now->rank >= 0 && was && was->rank >= 0)
            return true;
    }
    return false;
}

/* Returns when the last step ended, as far as this member knows. */
static int64_t stall_begin_ns(const struct onward *ow)
{
    const struct epoch *story = ow->epoch;
    return story->wait_ns > 0   ? story->wait_ns
           : ow->role.rank >= 0 ? story->step_end_ns
                                : story->change_ns;
}

void epoch_note_wait(struct onward *ow)
{
    ow->epoch->wait_ns = stall_begin_ns(ow);
}

bool epoch_is_waiting(const struct onward *ow)
{
    return ow->epoch->wait_ns > 0;
}

static double known_stall_s(const struct onward *ow)
{
    return ow->role.epoch > 0 ? (double)(clock_ns() - stall_begin_ns(ow)) / 1e9 : restart_stall_s();
}

static bool others_know_better(const struct onward *ow, const struct seats *seats)
{
    if (epoch_is_waiting(ow))
        return false;
    return ow->role.epoch > 0 ? ow->role.rank < 0 && works_on(ow, seats) : ow->spawned;
}

void epoch_remember(struct onward *ow, const struct opening *opening, const struct seats *seats)
{
    struct epoch *story = ow->epoch;
    story->action = (struct controller_action){.type = ACTION_OPEN_EPOCH,
                                               .source = opening->source,
                                               .member = opening->source_member,
                                               .size = opening->size,
                                               .epoch = opening->epoch,
                                               .step = opening->step,
                                               .steps_lost = opening->steps_lost};
    memcpy(story->cause, opening->cause, sizeof story->cause);
    story->is_of_copies = opening->copy.shard_count > 0;
    story->stall_s = known_stall_s(ow);
    story->untold_stall_s = others_know_better(ow, seats) ? -1 : story->stall_s;
    story->wait_ns = 0;
}

const char *control_source_name(uint8_t source)
{
    static const char *const names[] = {[SOURCE_FRESH] = "start",
                                        [SOURCE_MEMBER] = "memory",
                                        [SOURCE_HELD] = "local",
                                        [SOURCE_CHECKPOINT] = "checkpoint"};
    return source >= SOURCE_FRESH && source <= SOURCE_CHECKPOINT ? names[source] : "";
}

static const char *host_of(const struct onward *ow, uint32_t member)
{
    const struct seat *seat = seats_find(&ow->seats, member);
    return seat ? seat->host : "";
}

/* Returns {HOST: NUMBER OF WORKERS}. */
static json_t *workers_of_hosts(const struct onward *ow)
{
    json_t *hosts = json_object();
    for (uint32_t i = 0; i < ow->seats.count; i++) {
        const struct seat *seat = &ow->seats.list[i];
        json_int_t before = json_integer_value(json_object_get(hosts, seat->host));
        if (seat->rank >= 0)
            json_object_set_new(hosts, seat->host,
                                json_integer(before + served_count(&ow->served, seat->rank)));
    }
    return hosts;
}

/* The epoch's line in the log comes with the first report of a worker that knows the stall. Only
 * the controller that chose a set of copies knows which hosts supplied them. */
void control_report_epoch(struct onward *ow, double stall_s)
{
    struct control *control = ow->control;
    const struct epoch *story = ow->epoch;
    const struct controller_action *opened = &story->action;
    if (control_has_told_epoch(ow))
        return;
    bool is_least = may_have_lost_more(ow);
    control->told.epoch = story->action.epoch;
    json_t *extra = json_pack(
        "{s:I, s:o, s:s, s:f, s:I, s:I, s:s}", "workers",
        (json_int_t)served_total(&ow->served, opened->size), "hosts", workers_of_hosts(ow), "cause",
        story->cause, "stall_s", stall_s, "steps_lost", (json_int_t)opened->steps_lost,
        "resume_step", (json_int_t)opened->step, "source", control_source_name(opened->source));
    if (ow->options.service && ow->options.step_count >= RUNDIR_ENDLESS_STEPS)
        json_object_del(extra, "steps_lost"); /* only the commands know them */
    else if (is_least)
        json_object_set_new(extra, "at_least", json_true());
    if (story->is_of_copies)
        control_tell_copies(ow, extra);
    else if (opened->source == SOURCE_HELD || opened->source == SOURCE_MEMBER)
        json_object_set_new(extra, "from", json_string(host_of(ow, opened->member)));
    control_event(ow, "epoch", extra);
    /* Under a plain mpirun no launcher reads the log to the user. */
    char losses[LOSSES_BYTES];
    control_take_losses(ow, losses);
    if (!keeper_call_is_possible() && strcmp(story->cause, "start") != 0)
        say("%s: going on with %u worker%s from step %lld, %lld step%s lost, %.2f s",
            *losses ? losses : story->cause, opened->size, opened->size == 1 ? "" : "s",
            (long long)opened->step, (long long)opened->steps_lost,
            opened->steps_lost == 1 ? "" : "s", stall_s);
}

void control_tell_epoch(struct onward *ow)
{
    control_report_epoch(ow, ow->epoch->stall_s);
}

void control_tell_new_workers(struct onward *ow, const struct seats *before)
{
    for (uint32_t i = 0; i < ow->seats.count; i++)
        if (ow->seats.list[i].rank >= 0 && seats_find(before, ow->seats.list[i].member))
            return;
    if (before->count > 0)
        control_tell_epoch(ow);
}

void control_note_cause(struct onward *ow, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(ow->control->cause, CAUSE_BYTES, format, arguments);
    va_end(arguments);
}

void control_tell_cause(const struct onward *ow, char cause[CAUSE_BYTES])
{
    const char *known = ow->control->cause;
    snprintf(cause, CAUSE_BYTES, "%s",
             *known ? known : "a step was thrown away"); /* onward_discard */
}

bool control_has_told_epoch(const struct onward *ow)
{
    return ow->control->told.epoch >= ow->epoch->action.epoch;
}

void epoch_begin_change(struct onward *ow)
{
    ow->epoch->change_ns = clock_ns();
}

void epoch_end_change(struct onward *ow)
{
    ow->epoch->change_ns = 0;
}

bool epoch_is_changing(const struct onward *ow)
{
    return ow->epoch->change_ns > 0;
}

int64_t epoch_see(struct onward *ow, int64_t epoch)
{
    if (epoch > ow->epoch->newest)
        ow->epoch->newest = epoch;
    return ow->epoch->newest;
}

const struct controller_action *epoch_action(const struct onward *ow)
{
    return &ow->epoch->action;
}

void epoch_note_step(struct onward *ow, int64_t now_ns)
{
    ow->epoch->step_end_ns = now_ns;
}

double epoch_take_stall(struct onward *ow)
{
    double stall_s = ow->epoch->untold_stall_s;
    ow->epoch->untold_stall_s = -1;
    return stall_s;
}
