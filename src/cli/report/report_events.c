/* report_events.c - see report_events.h. An outage lasts from a loss until the next lineup. All
 * losses in that time count as one outage with one cost. */
#include "cli/report/report_events.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "launch/follow/event.h"
#include "store/rundir/run_file.h"

enum { TEXT_BYTES = 600, RECENT_OUTAGES = 8, RECENT_KILLED = 100 };

int64_t report_time_ms(const char *text)
{
    struct tm parts = {.tm_year = 0};
    const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &parts);
    return rest ? (int64_t)timegm(&parts) * 1000 + (int64_t)(strtod(rest, NULL) * 1e3) : 0;
}

static int64_t last_ms(const struct report_events *events)
{
    return json_integer_value(json_object_get(events->run, "end_ms"));
}

/* If no end was logged before this start, the previous run died with its launcher. */
static void take_start(struct report_events *events, int64_t time_ms)
{
    if (events->is_restart)
        return;
    events->run = json_pack("{s:I, s:I, s:s}", "start_ms", (json_int_t)time_ms, "end_ms",
                            (json_int_t)time_ms, "end", "");
    json_array_append_new(events->runs, events->run);
    events->start_ms = time_ms;
    events->outage = NULL;
}

static json_t *open_outage(struct report_events *events, const json_t *event, int64_t time_ms)
{
    if (!events->outage) {
        events->outage = json_pack("{s:I, s:I, s:[]}", "time_ms", (json_int_t)time_ms, "step",
                                   (json_int_t)event_number(event, "step"), "lost");
        json_array_append_new(events->outages, events->outage);
    }
    events->outage_incarnation = event_number(event, "incarnation");
    events->outage_epoch = event_number(event, "epoch");
    return events->outage;
}

/* Returns why the launcher killed the process, or NULL if it did not. */
static json_t *find_killed(const struct report_events *events, long long pid)
{
    size_t i;
    json_t *warning;
    json_array_foreach(events->killed, i, warning)
    {
        if (event_number(warning, "pid") == pid)
            return json_object_get(warning, "text");
    }
    return NULL;
}

static void take_loss(struct report_events *events, const json_t *event, int64_t time_ms)
{
    json_t *outage = open_outage(events, event, time_ms);
    json_t *lost =
        json_pack("{s:I, s:s, s:I}", "rank", (json_int_t)event_number(event, "rank"), "host",
                  event_text(event, "host"), "pid", (json_int_t)event_number(event, "pid"));
    json_array_append_new(json_object_get(outage, "lost"), lost);
    events->losses++;
}

/* The log records how a process ended after its loss, sometimes with other losses in between. The
 * launcher's reason for a kill is preferred, because it says more than the signal. */
static void take_how(struct report_events *events, const json_t *event)
{
    size_t count = json_array_size(events->outages);
    for (size_t back = 1; back <= count && back <= RECENT_OUTAGES; back++) {
        size_t i;
        json_t *one;
        json_array_foreach(json_object_get(json_array_get(events->outages, count - back), "lost"),
                           i, one)
        {
            bool is_meant = event_number(one, "pid") == event_number(event, "pid") &&
                            !strcmp(event_text(one, "host"), event_text(event, "host"));
            if (!is_meant)
                continue;
            json_t *why = find_killed(events, event_number(event, "pid"));
            json_object_set_new(one, "how",
                                why ? json_incref(why)
                                    : report_text(event_text(event, "how"), TEXT_BYTES));
            return;
        }
    }
}

static void take_warning(struct report_events *events, const json_t *event, int64_t time_ms)
{
    json_t *text = report_text(event_text(event, "text"), TEXT_BYTES);
    if (event_number(event, "pid") != 0)
        json_array_append(events->killed, (json_t *)event);
    if (json_array_size(events->killed) > RECENT_KILLED)
        json_array_remove(events->killed, 0);
    report_list_add(&events->warnings,
                    json_pack("{s:I, s:o}", "time_ms", (json_int_t)time_ms, "text", text));
}

/* A restart of all processes continues the previous run. The restart was planned if the task had
 * stopped for it. */
static void take_restart(struct report_events *events, const json_t *event, int64_t time_ms)
{
    json_t *last = json_array_get(events->runs, json_array_size(events->runs) - 1);
    events->is_planned_restart =
        !strcmp(event_text(last, "end"), "stopped") || json_is_true(json_object_get(event, "own"));
    events->is_restart = true;
    events->restarts++;
    events->run = last;
    json_object_set_new(last, "end", json_string(""));
    if (events->is_planned_restart)
        return;
    json_t *outage = open_outage(events, event, time_ms);
    events->outage_epoch = -1; /* Any lineup after a restart is newer than the outage. */
    json_object_set_new(outage, "restart", report_text(event_text(event, "cause"), TEXT_BYTES));
    json_object_set(outage, "hosts", json_object_get(event, "hosts_lost"));
}

static bool answers_outage(const struct report_events *events, const json_t *event)
{
    int64_t incarnation = event_number(event, "incarnation");
    return events->outage && (incarnation > events->outage_incarnation ||
                              event_number(event, "epoch") > events->outage_epoch);
}

/* After a vote the workers first regroup, and go back only in a later lineup. */
static void count_repeated(struct report_events *events, const json_t *event)
{
    json_t *last = json_array_get(events->outages, json_array_size(events->outages) - 1);
    json_int_t repeated = event_number(event, "steps_lost");
    if (last && json_is_true(json_object_get(event, "at_least")))
        json_object_set_new(last, "at_least", json_true());
    if (!last || repeated <= 0)
        return;
    json_object_set_new(last, "steps_repeated",
                        json_integer(event_number(last, "steps_repeated") + repeated));
    events->steps_repeated += repeated;
}

static void end_outage(struct report_events *events, const json_t *event, double stall_s)
{
    json_t *answer = json_pack("{s:f, s:i, s:I, s:s}", "stall_s", stall_s, "steps_repeated", 0,
                               "workers", (json_int_t)event_number(event, "workers"), "source",
                               event_text(event, "source"));
    json_object_update(events->outage, answer);
    json_decref(answer);
    events->outage = NULL;
    events->recovery_s += stall_s;
    count_repeated(events, event);
    events->longest_s = stall_s > events->longest_s ? stall_s : events->longest_s;
}

static void take_lineup(struct report_events *events, const json_t *event, int64_t time_ms)
{
    double stall_s = json_number_value(json_object_get(event, "stall_s"));
    json_int_t workers = event_number(event, "workers");
    json_t *lineup = json_pack("{s:I, s:I}", "time_ms", (json_int_t)time_ms, "workers", workers);
    if (json_object_get(event, "hosts"))
        json_object_set(lineup, "hosts", json_object_get(event, "hosts"));
    report_list_add(&events->lineups, lineup);
    if (answers_outage(events, event)) {
        /* No stall is measured for a program without libonward, so the time since the loss is
         * used. */
        double since_s =
            (double)(time_ms - json_integer_value(json_object_get(events->outage, "time_ms"))) /
            1e3;
        end_outage(events, event, stall_s > 0 ? stall_s : since_s);
    } else if (events->start_ms == 0) {
        count_repeated(events, event);
        events->change_s += stall_s;
        report_list_add(&events->changes,
                        json_pack("{s:I, s:I, s:o, s:I, s:f, s:b}", "time_ms", (json_int_t)time_ms,
                                  "step", (json_int_t)event_number(event, "step"), "cause",
                                  report_text(event_text(event, "cause"), TEXT_BYTES), "workers",
                                  workers, "stall_s", stall_s, "restart",
                                  events->is_planned_restart));
    }
    if (events->start_ms > 0)
        events->start_s += (double)(time_ms - events->start_ms) / 1e3;
    events->start_ms = 0;
    events->is_restart = events->is_planned_restart = false;
}

static void take_end(struct report_events *events, const char *what, const json_t *event)
{
    json_object_set_new(events->run, "end", json_string(what));
    json_object_set_new(events->run, "text", report_text(event_text(event, "text"), TEXT_BYTES));
}

static json_t *moment(int64_t time_ms, int64_t step)
{
    return json_pack("[I, I]", (json_int_t)time_ms, (json_int_t)step);
}

static void take(void *context, json_t *event)
{
    struct report_events *events = context;
    bool is_shown = !events->has_fixed_ranks || message_use(event_message(event)) != USE_LOG_ONLY;
    if (*event_text(event, "told"))
        json_object_set(event, "cause", json_object_get(event, "told"));
    const char *what = event_text(event, "event");
    int64_t time_ms = report_time_ms(event_text(event, "time")), step = event_number(event, "step");
    if (!strcmp(what, "start"))
        take_start(events, time_ms);
    else if (!strcmp(what, "lost"))
        take_loss(events, event, time_ms);
    else if (!strcmp(what, "relaunch"))
        take_restart(events, event, time_ms);
    else if (!strcmp(what, "epoch"))
        take_lineup(events, event, time_ms);
    else if (!strcmp(what, "checkpoint"))
        report_list_add(&events->checkpoints,
                        moment(time_ms, event_number(event, "checkpoint_step")));
    else if (is_shown && (!strcmp(what, "warning") || !strcmp(what, "slow")))
        take_warning(events, event, time_ms);
    else if (!strcmp(what, "ended") && !events->has_fixed_ranks) /* The restart's cause has it. */
        take_how(events, event);
    else if (!strcmp(what, "complete") || !strcmp(what, "stopped") || !strcmp(what, "failed"))
        take_end(events, what, event);
    if (events->run && time_ms > last_ms(events))
        json_object_set_new(events->run, "end_ms", json_integer(time_ms));
    if (step >= 0)
        report_list_add(&events->clock, moment(time_ms, step));
}

void report_events_read(struct report_events *events, const char *run, bool has_fixed_ranks)
{
    *events = (struct report_events){.has_fixed_ranks = has_fixed_ranks,
                                     .runs = json_array(),
                                     .outages = json_array(),
                                     .killed = json_array(),
                                     .changes = report_list_start(),
                                     .lineups = report_list_start(),
                                     .checkpoints = report_list_start(),
                                     .clock = report_list_start(),
                                     .warnings = report_list_start()};
    run_file_read_lines(run, "events.jsonl", take, events);
}

void report_events_clear(struct report_events *events)
{
    json_decref(events->runs);
    json_decref(events->outages);
    json_decref(events->killed);
    json_decref(events->changes.array);
    json_decref(events->lineups.array);
    json_decref(events->checkpoints.array);
    json_decref(events->clock.array);
    json_decref(events->warnings.array);
}
