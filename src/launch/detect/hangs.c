/* hangs.c - finds out which worker hangs in its step, or whether all do.
 *
 * A worker counts as waiting while each of its heartbeats finds it in the library. Moves between
 * heartbeats do not restart the wait. For example, a change of the lineup makes a worker leave a
 * sum and call onward_next. */
#include <math.h>
#include <string.h>

#include "launch/detect/beats_state.h"

/* Unless the user gives a limit, a step may take `steps` times the longest step seen, and at least
 * least_s. */
struct limit {
    double least_s;
    int steps;
};
static const struct limit kill_limit = {60, 20};
static const struct limit warning_limit = {10, 5};
/* A stopping task gets shorter limits. The task's first step gets more time, because first steps
 * can be slow. */
static const struct limit hurried_limit = {4, 5}, hurried_first_limit = {15, 5};

/* Workers that stall together mostly wait for a file server, and so would their successors. */
enum { COMMON_STALL_LIMITS = 10 };
/* No step is slow for so long, so even the last copy of the state counts as lost then. */
static const double last_copy_s = 3600;
/* A process group may need half of this time to connect. */
static const double standstill_s = 120, standstill_s_per_worker = 2, least_standstill_s = 30;

/* The workers of the newest lineup, taken together. */
struct lineup_view {
    bool settled;   /* All members not killed are in one epoch and send heartbeats. */
    bool killed;    /* A killed member is not gone yet. */
    uint32_t count; /* the number of workers */
    uint32_t inside, final;
    uint32_t held_up; /* workers that wait for one transfer, all of them since flowed_s */
    double flowed_s;
    uint32_t late_holders, waiting_holders;
    const char *late_host, *waiting_host; /* of the shards of these workers; "": several hosts */
    const char *stalled_host;             /* the same for all late workers */
    uint32_t longest_ms;
    double moved_s; /* when a worker last moved, or began to wait for the others */
};

static void note_host(const char **known, const char *host)
{
    *known = !*known || !strcmp(*known, host) ? host : "";
}

static void view_worker(const struct entry *entry, struct lineup_view *view)
{
    bool is_inside = entry->beat.place == BEAT_INSIDE;
    view->count++;
    view->inside += is_inside;
    view->held_up += entry->beat.is_held_up;
    if (entry->beat.holding != BEAT_HOLDS_NOTHING)
        ++*(is_inside ? &view->waiting_holders : &view->late_holders);
    if (entry->beat.holding == BEAT_HOLDS_SHARD)
        note_host(is_inside ? &view->waiting_host : &view->late_host, entry->beat.host);
    if (!is_inside)
        note_host(&view->stalled_host, entry->beat.host);
    view->final += entry->beat.place == BEAT_FINAL;
    view->moved_s = fmax(view->moved_s, is_inside ? entry->waits_s : entry->moved_s);
}

static struct lineup_view view_lineup(const struct beats *beats, double now_s)
{
    struct lineup_view view = {.settled = true, .longest_ms = beats->earlier_longest_ms};
    int64_t epoch = 0;
    for (uint32_t i = 0; i < beats->count; i++) {
        const struct entry *entry = &beats->entries[i];
        if (entry->longest_ms > view.longest_ms)
            view.longest_ms = entry->longest_ms;
        /* The time in which all waited for a worker that is gone by now was no standstill. */
        view.flowed_s = fmax(view.flowed_s, entry->flowed_s);
        view.killed |= entry->killed && !entry->gone;
        if (entry->gone || entry->killed)
            continue;
        if (entry->beat.epoch == 0) { /* A spawned process needs time to join, too. */
            view.moved_s = fmax(view.moved_s, entry->moved_s);
            continue;
        }
        if (epoch == 0)
            epoch = entry->beat.epoch;
        view.settled &= entry->beat.epoch == epoch && !entry->is_outdated &&
                        now_s - entry->beat_s <= beats->settings.detect_s;
        if (entry->beat.rank >= 0)
            view_worker(entry, &view);
    }
    view.settled &= epoch > 0;
    return view;
}

static double limit_s(struct limit limit, const struct lineup_view *view)
{
    return fmax(limit.least_s, limit.steps * (double)view->longest_ms / 1e3);
}

/* A stopping task's final work gets the longer hurried limit, because that work writes the
 * results. */
static double usual_limit_s(const struct beats *beats, const struct lineup_view *view)
{
    double given_s = beats->settings.hang_s;
    double usual_s = given_s > 0 ? given_s : limit_s(kill_limit, view);
    bool is_known = beats->has_stepped && view->final == 0;
    double hurried_s = limit_s(is_known ? hurried_limit : hurried_first_limit, view);
    return beats->hurries ? fmin(usual_s, hurried_s) : usual_s;
}

static bool has_given_limit(const struct beats *beats)
{
    return beats->settings.hang_s > 0 || beats->hurries;
}

static bool is_lone(const struct beats *beats, const struct lineup_view *view)
{
    return view->count == 1 && !beats->has_several_ranks;
}

/* Half of the workers suffice if they are on several hosts. */
static bool is_common(const struct lineup_view *view)
{
    uint32_t late = view->count - view->inside;
    return late > 1 && (late > view->inside || (late == view->inside && !*view->stalled_host));
}

/* A shard has a mirror on another host, or with one host in another worker. A waiting worker that
 * has just joined probably has the state, which suffices if the user has set a limit. */
static bool is_last_copy(const struct beats *beats, const struct lineup_view *view)
{
    if (view->late_holders == 0)
        return false;
    if (view->waiting_holders == 0)
        return view->inside == 0 || beats->settings.hang_s <= 0;
    return view->late_holders > 1 && view->late_host && view->waiting_host &&
           (!*view->late_host || !strcmp(view->late_host, view->waiting_host));
}

static double hang_limit_s(const struct beats *beats, const struct lineup_view *view)
{
    double usual_s = usual_limit_s(beats, view);
    bool is_given = has_given_limit(beats);
    if (is_last_copy(beats, view))
        return fmax(last_copy_s, COMMON_STALL_LIMITS * usual_s);
    return is_common(view) && view->inside > 0 && !is_given ? COMMON_STALL_LIMITS * usual_s
                                                            : usual_s;
}

static double stood_still_s(const struct lineup_view *view, double now_s)
{
    bool stands = view->settled && view->count > 1 && view->held_up == view->count;
    return stands ? now_s - view->flowed_s : 0;
}

double beats_standstill_s(const struct beats *beats, double now_s)
{
    struct lineup_view view = view_lineup(beats, now_s);
    return stood_still_s(&view, now_s);
}

static double standstill_limit_s(const struct beats *beats, const struct lineup_view *view)
{
    bool is_given = has_given_limit(beats);
    return fmax(usual_limit_s(beats, view),
                is_given ? least_standstill_s
                         : standstill_s + standstill_s_per_worker * view->count);
}

static struct beats_finding make_standstill(const struct beats *beats, double exceeded_s)
{
    return (struct beats_finding){
        .kind = BEATS_STANDSTILL, .step = beats_newest_step(beats), .limit_s = exceeded_s};
}

/* Finds the first worker that is in its step. With is_given, a worker in its final work counts
 * too. */
static struct beats_finding find_in_step(const struct beats *beats, const struct lineup_view *view,
                                         enum beats_kind kind, double hang_s, bool is_given)
{
    for (uint32_t i = 0; i < beats->count; i++) {
        const struct entry *entry = &beats->entries[i];
        if (!entry->gone && !entry->killed && entry->beat.rank >= 0 &&
            (entry->beat.place == BEAT_STEP || (is_given && entry->beat.place == BEAT_FINAL))) {
            struct beats_finding finding = beats_make_finding(beats, kind, i, hang_s);
            finding.late_count = view->count - view->inside;
            finding.worker_count = view->count;
            finding.is_common = is_common(view) || entry->is_stalled;
            finding.is_last_copy = is_last_copy(beats, view);
            return finding;
        }
    }
    return (struct beats_finding){.kind = BEATS_NOTHING};
}

/* The ranks that have waited have given up by now. If few are left, on one host, those are stuck.
 */
static bool has_outlived_timeouts(const struct beats *beats, const struct lineup_view *view,
                                  double now_s)
{
    return beats->timeout.at_s > 0 && now_s > beats->timeout.at_s + BEAT_TIMEOUT_SPREAD_S &&
           view->settled && !view->killed && view->stalled_host && *view->stalled_host &&
           (view->count == 1 || 2 * view->inside >= view->count);
}

/* If all workers are in the program, they may be waiting for one another in their own MPI calls. No
 * single worker can be blamed then, so all are reported as stuck, provided that a limit was given.
 * That report waits until killed members are gone, because their loss changes the lineup.
 *
 * A lone worker has no limit unless the user gave one or the task is stopping. The same holds for
 * the final work, which one worker does while the others wait. */
struct beats_finding hangs_find(const struct beats *beats, double now_s)
{
    struct beats_finding nothing = {.kind = BEATS_NOTHING};
    bool is_given = has_given_limit(beats);
    if (beats->settings.hang_s == 0 && !beats->hurries && beats->timeout.at_s == 0)
        return nothing;
    struct lineup_view view = view_lineup(beats, now_s);
    if (has_outlived_timeouts(beats, &view, now_s)) {
        struct beats_finding stuck =
            find_in_step(beats, &view, BEATS_HANG, beats->timeout.waited_s, false);
        stuck.is_common = false;
        stuck.has_timed_out = true;
        return stuck;
    }
    if (beats->timeout.at_s > 0)
        return nothing;
    if (stood_still_s(&view, now_s) > standstill_limit_s(beats, &view))
        return make_standstill(beats, standstill_limit_s(beats, &view));
    double hang_s = hang_limit_s(beats, &view);
    if (!view.settled || now_s - view.moved_s <= hang_s)
        return nothing;
    if (view.inside > 0 || (is_given && is_lone(beats, &view)))
        return find_in_step(beats, &view, BEATS_HANG, hang_s, is_given);
    return is_given && !view.killed ? find_in_step(beats, &view, BEATS_STUCK, hang_s, is_given)
                                    : nothing;
}

/* Without this, one stall of a file server would let every later hang last 20 times as long. */
static void note_stall(struct beats *beats, const struct lineup_view *view, double now_s)
{
    if (!is_common(view) || view->inside == 0 ||
        now_s - view->moved_s <= usual_limit_s(beats, view))
        return;
    for (uint32_t i = 0; i < beats->count; i++)
        beats->entries[i].is_stalled = beats->entries[i].beat.place == BEAT_STEP;
}

static struct beats_finding find_new_standstill(struct beats *beats, const struct lineup_view *view,
                                                double now_s)
{
    struct beats_finding late = make_standstill(beats, limit_s(warning_limit, view));
    bool was_told = beats->has_told_standstill;
    beats->has_told_standstill = stood_still_s(view, now_s) > late.limit_s;
    late.kind = beats->has_told_standstill && !was_told ? BEATS_STANDSTILL : BEATS_NOTHING;
    late.kill_s = beats->settings.hang_s == 0 ? 0 : standstill_limit_s(beats, view);
    return late;
}

/* The first step may be slow. While all workers are in it, the warning uses the longer kill_limit.
 * So does the warning of a lone worker. */
struct beats_finding beats_find_late(struct beats *beats, double now_s)
{
    struct beats_finding nothing = {.kind = BEATS_NOTHING};
    struct lineup_view view = view_lineup(beats, now_s);
    if (view.inside == view.count)
        return find_new_standstill(beats, &view, now_s);
    note_stall(beats, &view, now_s);
    bool is_stuck = view.inside == 0;
    bool is_alone = is_lone(beats, &view), has_default = beats->settings.hang_s < 0;
    bool waits_longer = (is_stuck && !beats->has_stepped) || (is_alone && has_default);
    double late_s = limit_s(waits_longer ? kill_limit : warning_limit, &view);
    /* A user who has set a limit needs to know why a lone worker outlives it. */
    bool is_spared = is_last_copy(beats, &view) && has_given_limit(beats) &&
                     now_s - view.moved_s > usual_limit_s(beats, &view);
    if (!view.settled || view.killed || (is_alone && !is_spared && !has_default) ||
        now_s - view.moved_s <= late_s)
        return nothing;
    struct beats_finding late =
        find_in_step(beats, &view, is_stuck ? BEATS_STUCK : BEATS_HANG, late_s, false);
    struct entry *entry = &beats->entries[late.index];
    if (late.kind == BEATS_NOTHING || entry->told_moves == entry->beat.moves)
        return nothing;
    entry->told_moves = entry->beat.moves;
    bool is_given = has_given_limit(beats);
    late.kill_s =
        !is_given && (is_stuck || beats->settings.hang_s == 0) ? 0 : hang_limit_s(beats, &view);
    return late;
}

bool beats_workers_work(const struct beats *beats, double now_s)
{
    struct lineup_view view = view_lineup(beats, now_s);
    return view.inside < view.count && now_s - view.moved_s < hang_limit_s(beats, &view);
}

double beats_moved_s(const struct beats *beats, double now_s)
{
    struct lineup_view view = view_lineup(beats, now_s);
    return view.settled && !view.killed && view.inside < view.count ? view.moved_s : now_s;
}

bool beats_await_step(const struct beats *beats, double now_s)
{
    return view_lineup(beats, now_s).killed && beats_workers_work(beats, now_s);
}
