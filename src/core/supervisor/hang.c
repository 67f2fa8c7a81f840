/* hang.c - decides whether all ranks hang, if the user has set no limit for a step.
 *
 * A long step alone proves nothing. So in the second half of the limit the hosts look whether the
 * ranks work, and each sign of work sets the clock back. A program that merely waits looks the same
 * as one that hangs. It gets one restart, and is left alone if it then waits at the same step. */
#include "core/supervisor/internal.h"

enum { LIMIT_IN_GAPS = 20, LOOKS = 30 };
/* The kernel counts processor time in ticks, which are too coarse for a shorter look. */
static const double shortest_look_s = 1;
/* A launcher that misses its turns for so long was suspended, and the ranks with it. */
static const double suspended_s = 8;

static double larger(double a, double b)
{
    return a > b ? a : b;
}

void hang_note_work(struct supervisor *s, double when_s)
{
    if (when_s <= s->run.hang.quiet_since_s)
        return;
    s->run.hang.quiet_since_s = when_s;
    s->run.hang.looks = 0;
}

/* The time before an incarnation's first step is a setup, and no gap between steps. */
static void note_step(struct supervisor *s)
{
    struct hang_watch *watch = &s->run.hang;
    const struct task_progress *progress = &s->run.progress;
    if (s->now_s - s->ticked_s > suspended_s) {
        watch->stepped_s = 0;
        hang_note_work(s, s->now_s);
    }
    hang_note_work(s, progress->moved_s);
    if (progress->step == watch->step)
        return;
    if (watch->stepped_s > 0)
        s->longest_gap_s = larger(s->longest_gap_s, s->now_s - watch->stepped_s);
    *watch = (struct hang_watch){.step = progress->step,
                                 .stepped_s = watch->step > 0 ? s->now_s : 0,
                                 .quiet_since_s = s->now_s};
}

/* A wrong verdict must not end the task. Two starts may count the same place a step apart. */
static bool may_restart(const struct supervisor *s)
{
    return (s->hung_step == 0 || s->run.hang.step > s->hung_step + 1) &&
           budget_allows(&s->budget) && s->budget.stuck + 1 < BUDGET_STUCK_LIMIT;
}

/* A program without a step may be no training at all, and has nothing to go on from. */
void hang_review(struct supervisor *s)
{
    struct hang_watch *watch = &s->run.hang;
    note_step(s);
    double limit_s = larger(s->policy.idle_s, LIMIT_IN_GAPS * s->longest_gap_s);
    double look_s = larger(shortest_look_s, limit_s / 2 / LOOKS);
    if (s->policy.idle_s == 0 || watch->step <= 0 || watch->is_told ||
        s->now_s < larger(watch->quiet_since_s + limit_s / 2, watch->looked_s + look_s))
        return;
    watch->looked_s = s->now_s;
    if (watch->looks < 2 || s->now_s < watch->quiet_since_s + limit_s) {
        supervisor_emit(s, DO_LOOK_FOR_WORK, 0, 0, watch->looks++ == 0);
        return;
    }
    bool restarts = may_restart(s);
    s->hung_step = restarts ? watch->step : s->hung_step;
    watch->is_told = true;
    supervisor_emit(s, DO_TELL_HANG, 0, (uint32_t)limit_s, restarts);
}

bool hang_is_at_end(struct supervisor *s)
{
    note_step(s);
    return s->policy.end_idle_s > 0 &&
           s->now_s >= larger(s->run.hang.quiet_since_s, s->since_s) + s->policy.end_idle_s;
}
