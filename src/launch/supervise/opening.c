/* opening.c - see opening.h. */
#include "launch/supervise/opening.h"

#include <math.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/process.h"
#include "base/say.h"
#include "launch/supervise/supervision.h"

/* A start draws a warning once it exceeds both slow_s and slow_factor times the longest start so
 * far. */
static const double slow_s = 60, slow_factor = 5;
static const double look_every_s = 1;
/* A start that has been quiet for a quarter of its limit, or for ask_every_s, is looked into. */
static const double ask_every_s = 10, asks_per_limit = 4;
/* A program that only computes may be spinning, so it gets so many times the limit and no more. */
static const double computing_limits = 12;

void opening_begin(struct opening_watch *watch, double now_s)
{
    opening_close(watch);
    *watch = (struct opening_watch){.moved_s = now_s, .advanced_s = now_s};
}

void opening_close(struct opening_watch *watch)
{
    activity_clear(&watch->meter);
}

/* The ranks of an MPI program spin while they wait for one that hangs. */
void opening_note_activity(struct supervision *s, enum activity activity)
{
    struct opening_watch *watch = &s->opening;
    double now_s = clock_now_s();
    if (activity == ACTIVITY_MOVES_DATA)
        watch->moved_s = watch->advanced_s = now_s;
    else if (activity == ACTIVITY_COMPUTES && s->supervisor.policy.is_resident &&
             now_s - watch->advanced_s < (computing_limits - 1) * timing_start_limit_s(s))
        watch->moved_s = now_s;
}

static void ask_for_activity(struct supervision *s, double now_s)
{
    struct opening_watch *watch = &s->opening;
    double pause_s = fmin(ask_every_s, timing_start_limit_s(s) / asks_per_limit);
    if (now_s - fmax(watch->moved_s, watch->asked_s) < pause_s)
        return;
    watch->asked_s = now_s;
    keepers_tell_all(&s->keepers, json_pack("{s:s}", "order", "activity"));
    if (s->mpirun.child.pid > 0)
        opening_note_activity(s, activity_look(&watch->meter, s->mpirun.child.pid));
}

void opening_describe_late(const struct supervision *s, char *text, size_t text_bytes)
{
    const struct exits *exits = &s->detector.exits;
    const struct notice *first = NULL;
    uint32_t late = 0;
    text[0] = '\0';
    for (uint32_t i = 0; i < exits->count; i++) {
        const struct notice *notice = &exits->list[i].notice;
        if (beats_knows(s->detector.beats, notice->host, notice->pid))
            continue;
        first = first ? first : notice;
        late++;
    }
    if (late == 0)
        return;
    int used = snprintf(text, text_bytes, ": rank %d (process %d on host %s)", first->rank,
                        first->pid, first->host);
    if (late > 1 && used >= 0 && (size_t)used < text_bytes)
        used += snprintf(text + used, text_bytes - (size_t)used, " and %u others", late - 1);
    if (used >= 0 && (size_t)used < text_bytes)
        snprintf(text + used, text_bytes - (size_t)used, " %s not opened the task",
                 late > 1 ? "have" : "has");
}

/* An mpirun held by a debugger is not in state 'T', so it is spared. Stopped ranks are found by
 * their parents (hosts/rank_main.c). */
static void look_for_stopped(struct supervision *s, double now_s)
{
    struct opening_watch *watch = &s->opening;
    char host[BEAT_HOST_BYTES] = "", text[256];
    pid_t pid = s->mpirun.child.pid;
    if (now_s < watch->look_s)
        return;
    watch->look_s = now_s + look_every_s;
    uint64_t mark = pid > 0 ? process_stop_mark(pid) : 0;
    if (mark != watch->stop_mark)
        watch->stopped_s = now_s;
    watch->stop_mark = mark;
    if (mark == 0 || now_s - watch->stopped_s < s->settings->detect_s)
        return;
    gethostname(host, sizeof host - 1);
    snprintf(text, sizeof text,
             "mpirun (process %d on host %s) was stopped for %g s before the task had opened, and "
             "was killed",
             pid, host, s->settings->detect_s);
    if (kill(pid, SIGKILL) == 0)
        supervise_warn(s, text);
    watch->stop_mark = 0;
}

void opening_look(struct supervision *s)
{
    struct opening_watch *watch = &s->opening;
    double now_s = clock_now_s();
    uint32_t arrived = s->detector.exits.count + beats_count(s->detector.beats);
    if (arrived != watch->arrived)
        watch->moved_s = watch->advanced_s = now_s;
    watch->arrived = arrived;
    double limit_s = fmax(slow_s, slow_factor * s->timing.opened_s);
    if (s->plain.settings || timing_has_opened(s))
        return;
    look_for_stopped(s, now_s);
    ask_for_activity(s, now_s);
    if (watch->is_told || now_s - watch->moved_s < limit_s)
        return;
    char late[256], text[384];
    opening_describe_late(s, late, sizeof late);
    snprintf(text, sizeof text, "nothing has happened for %.0f s while the task starts%s", limit_s,
             late);
    watch->is_told = true;
    supervise_warn(s, text);
}
