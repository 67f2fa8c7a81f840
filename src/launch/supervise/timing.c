/* timing.c - see timing.h. */
#include "launch/supervise/timing.h"

#include <math.h>
#include <string.h>

#include "base/say.h"
#include "launch/supervise/supervision.h"

static const double longest_turn_s = 2, again_limit_s = 20, again_factor = 5;
/* The controller writes no status while the lineup changes, which may take a while. */
static const double silent_detections = 12;

void timing_begin(struct timing *timing)
{
    *timing = (struct timing){
        .turned_s = clock_now_s(), .opened_s = timing->opened_s, .down_s = timing->down_s};
}

void timing_end(struct timing *timing)
{
    timing->down_s = clock_now_s();
}

double timing_ran_s(const struct timing *timing)
{
    return timing->seen_s > 0 ? timing->down_s - timing->seen_s : 0;
}

/* The duration of a restart is kept here, to be reported with the first epoch. */
void timing_see_status(struct supervision *s)
{
    struct timing *timing = &s->timing;
    if (timing->seen_s > 0)
        return;
    timing->seen_s = clock_now_s();
    timing->opened_s = fmax(timing->opened_s, timing->seen_s - s->mpirun.begun_s);
    if (timing->down_s > 0)
        timing->restart_s = timing->seen_s - timing->down_s;
}

void timing_show_event(struct supervision *s, const json_t *event)
{
    bool in_seconds = s->watch.seen && s->watch.status.step_count >= RUNDIR_ENDLESS_STEPS;
    s->settings->viewer->event(s->settings->viewer->context, event, in_seconds,
                               s->timing.restart_s);
    if (s->timing.has_epoch)
        s->timing.restart_s = 0;
}

void timing_see_event(struct supervision *s, const json_t *event)
{
    const char *what = json_string_value(json_object_get(event, "event"));
    double until_s = clock_now_s() + json_number_value(json_object_get(event, "limit_s"));
    /* The epoch event may arrive just before the first status. */
    if (what && !strcmp(what, "epoch")) {
        s->timing.has_epoch = true;
        s->timing.restores_until_s = 0;
        timing_see_status(s);
    } else if (what && !strcmp(what, "restore")) {
        s->timing.restores_until_s = until_s;
    } else if (what && !strcmp(what, "leave")) {
        s->timing.leaves_until_s = until_s;
    }
}

/* If the launcher was paused, as in a suspended job, the controller was paused too. Part of each
 * pause still counts as silence. Otherwise a slow run directory, which delays every turn, would
 * hide a silent controller. */
void timing_excuse_pause(struct supervision *s)
{
    double now_s = clock_now_s(), pause_s = now_s - s->timing.turned_s;
    s->timing.turned_s = now_s;
    if (pause_s > longest_turn_s)
        s->watch.changed_s = fmin(s->watch.changed_s + pause_s - longest_turn_s, now_s);
}

/* After a loss the controller waits for the workers, and can tell nothing until they come back from
 * their steps. */
void timing_excuse_steps(struct supervision *s)
{
    if (!s->settings->plain && beats_await_step(s->detector.beats, clock_now_s()))
        s->watch.changed_s = clock_now_s();
}

bool timing_has_opened(const struct supervision *s)
{
    return s->watch.seen || beats_telling(s->detector.beats).when_s > 0;
}

/* A live controller reports its status in the run directory, or in its heartbeats if the directory
 * cannot be written. */
bool timing_is_silent(const struct supervision *s)
{
    bool has_opened = timing_has_opened(s);
    double newest_s = fmax(beats_telling(s->detector.beats).when_s, s->watch.changed_s);
    if (!has_opened)
        newest_s = fmax(newest_s, s->opening.moved_s);
    double limit_s = has_opened ? timing_silent_limit_s(s) : timing_start_limit_s(s);
    return clock_now_s() - newest_s > limit_s && clock_now_s() > s->timing.restores_until_s;
}

double timing_silent_limit_s(const struct supervision *s)
{
    return silent_detections * s->settings->detect_s;
}

/* Once it is known how long a start takes, an mpirun that hangs as it starts is found sooner. */
double timing_start_limit_s(const struct supervision *s)
{
    double limit_s = again_limit_s + again_factor * s->timing.opened_s;
    return s->timing.opened_s > 0 ? fmin(limit_s, s->settings->start_s) : s->settings->start_s;
}
