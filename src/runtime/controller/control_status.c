/* control_status.c - see control_status.h. */
#include "runtime/controller/control_status.h"

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "runtime/controller/control.h"
#include "runtime/member/marks.h"
#include "runtime/member/options.h"
#include "store/inputs/inputs.h"

static const double max_end_s = 1e9; /* an end further away than this counts as no end */

/* Returns when the job ends, on this host's monotonic clock, or 0 for never. */
static int64_t end_us(const struct onward *ow)
{
    if (!(ow->options.end_time_s > 0))
        return 0;
    double left_s = ow->options.end_time_s - clock_since_1970_s();
    if (left_s > max_end_s)
        return 0;
    int64_t now_us = clock_ns() / 1000;
    return left_s > 0 ? now_us + (int64_t)(left_s * 1e6) : now_us > 0 ? now_us : 1;
}

/* A batch system extends the limit of a job that it has suspended. The launcher needs a moment to
 * learn that, and the stop's reserve has room for it. */
enum { PAUSE_US = 5000000, NEWS_US = 3000000 };

/* Right after a pause, the request may be from before it. */
void control_move_end(struct onward *ow, double end_time_s)
{
    control_excuse_pause(ow, clock_ns() / 1000);
    double now_s = clock_since_1970_s(), far_s = now_s + max_end_s / 2;
    int64_t left_us = ow->control->resumed_us + NEWS_US - clock_ns() / 1000;
    int64_t stop_us = controller_get_interval(ow->control->core).stop_us;
    int64_t reserve_us = stop_us > 0 && end_us(ow) > stop_us ? end_us(ow) - stop_us : 0;
    if (ow->control->resumed_us > 0 && left_us > 0)
        end_time_s = fmax(end_time_s, now_s + (double)(left_us + reserve_us) / 1e6);
    ow->options.end_time_s = fmin(end_time_s, far_s);
    control_feed(ow, (struct controller_event){.type = EVENT_TICK, .end_us = end_us(ow)});
}

void control_excuse_pause(struct onward *ow, int64_t now_us)
{
    int64_t fed_us = ow->control->fed_us;
    ow->control->fed_us = now_us;
    if (fed_us == 0 || now_us - fed_us < PAUSE_US || ow->role.rank >= 0)
        return; /* A controller that is also a worker pauses for each of its steps. */
    ow->control->resumed_us = now_us;
    int64_t stop_us = controller_get_interval(ow->control->core).stop_us;
    if (stop_us > fed_us && stop_us < now_us + NEWS_US)
        ow->options.end_time_s += (double)(now_us + NEWS_US - stop_us) / 1e6;
    control_feed(ow, (struct controller_event){
                         .type = EVENT_TICK, .end_us = end_us(ow), .took_us = now_us - fed_us});
}

static int64_t us_of(double seconds)
{
    return seconds > 0 && seconds < max_end_s ? (int64_t)(seconds * 1e6) : 0;
}

/* Fills EVENT_START with the job's end time, and the previous incarnation's step and measurements.
 * The core counts lost steps from that step. An incarnation that recorded no exit code counts as
 * one more failure, unless it had no step to lose: onward itself ends a job step's first one. */
void control_fill_start(const struct onward *ow, struct controller_event *start)
{
    const struct run_status *before = &ow->control->before;
    start->end_us = end_us(ow);
    start->step = before->step > 0 ? before->step : 0;
    if (before->task[0] == '\0')
        return;
    start->cost_us = us_of(before->interval.cost_s);
    start->observed_us = us_of(before->interval.observed_s);
    start->count = before->interval.failures + (before->exit_code < 0 && before->step > 0);
}

static const char *bound_of(const struct controller_interval *interval)
{
    return interval->interval_us <= interval->low_us ? "; no interval is shorter"
           : interval->high_us > 0 && interval->interval_us >= interval->high_us
               ? "; no interval is longer"
               : "";
}

/* How often checkpoints are taken, and why. */
static void fill_interval(const struct onward *ow, struct run_status *status)
{
    const struct onward_options *options = &ow->options;
    struct controller_interval interval = controller_get_interval(ow->control->core);
    char *text = status->interval.reason;
    size_t room = sizeof status->interval.reason;
    status->interval.seconds = (double)interval.interval_us / 1e6;
    status->interval.cost_s = (double)interval.cost_us / 1e6;
    status->interval.failures =
        (uint32_t)(interval.failures < UINT32_MAX ? interval.failures : UINT32_MAX);
    status->interval.observed_s = (double)interval.observed_us / 1e6;
    status->stop_in_s =
        interval.stop_us > 0 ? (double)(interval.stop_us - clock_ns() / 1000) / 1e6 : -1;
    if (ow->control->array_count == 0)
        text[0] = '\0'; /* there is nothing to be saved */
    else if (options->checkpoint_auto)
        snprintf(text, room,
                 "auto: a checkpoint takes %.3g s (%s), and a failure is expected every %.3g hours "
                 "(%u seen)%s",
                 interval.cost_us > 0 ? status->interval.cost_s : 1,
                 interval.cost_us > 0 ? "measured" : "assumed", (double)interval.mtbf_us / 3600e6,
                 status->interval.failures, bound_of(&interval));
    else if (options->checkpoint_s > 0)
        snprintf(text, room, "as asked for: every %g s", options->checkpoint_s);
    else if (options->checkpoint_steps > 0)
        snprintf(text, room, "as asked for: every %lld steps",
                 (long long)options->checkpoint_steps);
    else
        snprintf(text, room, "at the end only");
}

static void fill_status(struct onward *ow, struct run_status *status)
{
    const struct controller *core = ow->control->core;
    fill_interval(ow, status);
    status->incarnation = ow->run.incarnation;
    status->epoch = controller_epoch(core);
    status->step = controller_counted_step(core) > 0 ? controller_counted_step(core) : 0;
    bool is_open = control_step_count(ow) == ONWARD_UNTIL_FINISH;
    status->step_count = is_open ? 0 : control_step_count(ow);
    status->checkpoint_step = controller_checkpoint_step(core);
    status->workers = served_total(&ow->served, controller_worker_count(core));
    status->spares = controller_spare_count(core);
    status->draining = controller_draining_count(core);
    status->vacant = controller_vacant_count(core);
    status->least_workers = controller_get_policy(core)->min_workers;
    status->keeps_shards = controller_keeps_shards(core);
    status->members = controller_member_count(core);
    status->losses = ow->control->told.lost_ever;
    status->spawns_barred = control_is_barred(ow);
    status->pace.progress =
        status->step_count > 0 ? (double)status->step / (double)status->step_count : !is_open;
    status->pace.eta_s =
        status->pace.steps_per_s > 0 && !is_open && status->step_count < RUNDIR_ENDLESS_STEPS
            ? (double)(status->step_count - status->step) / status->pace.steps_per_s
            : -1;
}

void control_write_status(struct onward *ow, const char *state)
{
    struct run_status *status = &ow->control->status.now;
    fill_status(ow, status);
    status->in_flight.partner = status->in_flight.shared = (struct run_flight){0};
    status->slow = (struct run_slow){0};
    status->at_risk = (struct run_risk){0};
    if (strcmp(state, "running") == 0) {
        control_fill_flights(ow, status);
        control_fill_slow(ow, &status->slow);
    }
    snprintf(status->state, sizeof status->state, "%s", state);
    struct error error = {.errno_value = 0};
    control_await_log(ow);
    int code = rundir_write_status(ow->control->rundir, status, &error);
    inputs_watch(ow->control->inputs, ow->control->rundir, false);
    rundir_write_history(ow->control->rundir, status);
    if (code == ONWARD_OK)
        control_catch_up_members(ow);
    mark_telling(ow, error.errno_value);
}

/* A fenced controller writes nothing, because the log belongs to another incarnation. */
void control_write_end(struct onward *ow, int code, const char *text)
{
    struct run_status *status = &ow->control->status.now;
    if (rundir_check_fence(ow->control->rundir, NULL) == ONWARD_ERR_FENCED)
        return;
    const char *state = code == ONWARD_OK            ? "complete"
                        : code == ONWARD_ERR_STOPPED ? "stopped"
                                                     : "failed";
    snprintf(status->text, sizeof status->text, "%s", text);
    status->exit_code = onward_exit_code(code);
    control_event(ow, state, json_pack("{s:s}", "text", text));
    control_write_status(ow, state);
}

void control_begin_status(struct onward *ow)
{
    struct run_status *now = &ow->control->status.now;
    snprintf(now->task, sizeof now->task, "%s", ow->options.task);
    snprintf(now->host, sizeof now->host, "%s", ow->host);
    now->pid = getpid();
    now->exit_code = -1;
    now->detect_s = options_detect_s();
    ow->control->status.begin_ns = clock_ns();
}

double control_seconds(const struct onward *ow)
{
    return (double)(clock_ns() - ow->control->status.begin_ns) / 1e9;
}

void control_take_metrics(struct onward *ow, const struct message *message)
{
    struct run_status *now = &ow->control->status.now;
    if (message->metric_count == 0 || message->metric_count > RUNDIR_METRICS)
        return;
    memcpy(now->metrics, message->metrics, message->metric_count * sizeof *now->metrics);
    now->metric_count = message->metric_count;
}

double control_steps_per_s(const struct onward *ow)
{
    return ow->control->status.now.pace.steps_per_s;
}

/* A measurement runs from the end of one step to the end of another. The time until an epoch's
 * first step does not count, since it may include the program's setup. */
static void measure_rate(struct onward *ow, int64_t now_ns)
{
    struct control_status *status = &ow->control->status;
    int64_t step = controller_current_step(ow->control->core), done = step - status->rate_step;
    double passed_s = (double)(now_ns - status->rate_ns) / 1e9;
    int64_t epoch = controller_epoch(ow->control->core);
    bool is_new = status->rate_epoch != epoch || done < 0;
    bool is_measuring = !is_new && status->rate_ns > 0;
    if ((!is_new && done == 0) || (is_measuring && passed_s <= 1))
        return;
    if (is_measuring) {
        double rate = (double)done / passed_s, before = status->now.pace.steps_per_s;
        status->now.pace.steps_per_s = before > 0 ? 0.7 * before + 0.3 * rate : rate;
    }
    status->rate_epoch = epoch;
    status->rate_ns = is_new ? 0 : now_ns;
    status->rate_step = step;
}

void control_write_running(struct onward *ow, int64_t now_ns)
{
    measure_rate(ow, now_ns);
    control_write_status(ow, "running");
}
