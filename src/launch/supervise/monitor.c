/* monitor.c - see monitor.h. */
#include "launch/supervise/monitor.h"

#include <math.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/message.h"
#include "base/process.h"
#include "base/say.h"

static const double longest_turn_s = 2, again_limit_s = 20, again_factor = 5;
/* The controller writes no status while the lineup changes, which may take a while. */
static const double silent_detections = 12;

int64_t monitor_newest_step(const struct monitor *monitor)
{
    int64_t step = monitor->task->watch.status.step;
    int64_t beaten =
        monitor->task->settings->plain ? -1 : beats_newest_step(monitor->detector.beats);
    int64_t lost = monitor->timing.has_loss ? monitor->losses.step : -1;
    step = beaten > step ? beaten : step;
    return lost > step ? lost : step;
}

/* The duration of a restart is kept here, to be reported with the first epoch. */
void monitor_see_status(struct monitor *monitor)
{
    struct timing *timing = &monitor->timing;
    if (timing->seen_s > 0)
        return;
    timing->seen_s = clock_now_s();
    timing->opened_s = fmax(timing->opened_s, timing->seen_s - monitor->mpirun->begun_s);
    if (timing->down_s > 0)
        timing->restart_s = timing->seen_s - timing->down_s;
}

void monitor_show_event(struct monitor *monitor, const json_t *event)
{
    struct task *task = monitor->task;
    bool in_seconds = task->watch.seen && task->watch.status.step_count >= RUNDIR_ENDLESS_STEPS;
    task->settings->viewer->event(task->settings->viewer->context, event, in_seconds,
                                  monitor->timing.restart_s);
    if (monitor->timing.has_epoch)
        monitor->timing.restart_s = 0;
}

void monitor_see_event(struct monitor *monitor, const json_t *event)
{
    const char *what = json_string_value(json_object_get(event, "event"));
    double until_s = clock_now_s() + json_number_value(json_object_get(event, "limit_s"));
    /* The epoch event may arrive just before the first status. */
    if (what && !strcmp(what, "epoch")) {
        monitor->timing.has_epoch = true;
        monitor->timing.restores_until_s = 0;
        monitor_see_status(monitor);
    } else if (what && !strcmp(what, "lost")) {
        monitor->timing.has_loss = true;
    } else if (what && !strcmp(what, "restore")) {
        monitor->timing.restores_until_s = until_s;
    } else if (what && !strcmp(what, "leave")) {
        monitor->timing.leaves_until_s = until_s;
    }
}

/* If the launcher was paused, as in a suspended job, the controller was paused too. Part of each
 * pause still counts as silence. Otherwise a slow run directory, which delays every turn, would
 * hide a silent controller. */
void monitor_excuse_pause(struct monitor *monitor)
{
    double now_s = clock_now_s(), pause_s = now_s - monitor->timing.turned_s;
    monitor->timing.turned_s = now_s;
    if (pause_s > longest_turn_s)
        monitor->task->watch.changed_s =
            fmin(monitor->task->watch.changed_s + pause_s - longest_turn_s, now_s);
}

/* After a loss the controller waits for the workers, and can tell nothing until they come back from
 * their steps. */
static void excuse_steps(struct monitor *monitor)
{
    if (!monitor->task->settings->plain && beats_await_step(monitor->detector.beats, clock_now_s()))
        monitor->task->watch.changed_s = clock_now_s();
}

bool monitor_have_all_left(struct monitor *monitor)
{
    char who[160];
    const struct exits *exits = &monitor->detector.exits;
    detector_listen(&monitor->detector);
    return exits->count >= monitor->mpirun->rank_count &&
           !exits_name_running(exits, who, sizeof who);
}

bool monitor_has_opened(const struct monitor *monitor)
{
    return monitor->task->watch.seen || beats_telling(monitor->detector.beats).when_s > 0;
}

/* A live controller reports its status in the run directory, or in its heartbeats if the directory
 * cannot be written. */
bool monitor_is_silent(const struct monitor *monitor)
{
    bool has_opened = monitor_has_opened(monitor);
    double newest_s =
        fmax(beats_telling(monitor->detector.beats).when_s, monitor->task->watch.changed_s);
    if (!has_opened)
        newest_s = fmax(newest_s, monitor->opening.moved_s);
    double limit_s =
        has_opened ? monitor_silent_limit_s(monitor->task) : monitor_start_limit_s(monitor);
    return clock_now_s() - newest_s > limit_s && clock_now_s() > monitor->timing.restores_until_s;
}

double monitor_silent_limit_s(const struct task *task)
{
    return silent_detections * task->settings->detect_s;
}

/* Once it is known how long a start takes, an mpirun that hangs as it starts is found sooner. */
double monitor_start_limit_s(const struct monitor *monitor)
{
    double limit_s = again_limit_s + again_factor * monitor->timing.opened_s;
    return monitor->timing.opened_s > 0 ? fmin(limit_s, monitor->task->settings->start_s)
                                        : monitor->task->settings->start_s;
}

/* ---- the start ---- */

/* A start draws a warning once it exceeds both slow_s and slow_factor times the longest start so
 * far. */
static const double slow_s = 60, slow_factor = 5;
static const double look_every_s = 1;
/* A start that has been quiet for a quarter of its limit, or for ask_every_s, is looked into. */
static const double ask_every_s = 10, asks_per_limit = 4;
/* A program that only computes may be spinning, so it gets so many times the limit and no more. */
static const double computing_limits = 12;

/* The ranks of an MPI program spin while they wait for one that hangs. */
void monitor_note_activity(struct monitor *monitor, enum activity activity)
{
    struct opening_watch *watch = &monitor->opening;
    double now_s = clock_now_s();
    if (activity != ACTIVITY_NONE)
        watch->worked_s = now_s;
    if (activity == ACTIVITY_MOVES_DATA)
        watch->moved_s = watch->advanced_s = now_s;
    else if (activity == ACTIVITY_COMPUTES && monitor->task->supervisor.policy.is_resident &&
             now_s - watch->advanced_s < (computing_limits - 1) * monitor_start_limit_s(monitor))
        watch->moved_s = now_s;
}

void monitor_ask_for_activity(struct monitor *monitor)
{
    struct opening_watch *watch = &monitor->opening;
    double end_idle_s = monitor->task->supervisor.policy.end_idle_s, now_s = clock_now_s();
    double limit_s = monitor->task->watch.complete && end_idle_s > 0
                         ? end_idle_s
                         : monitor_start_limit_s(monitor);
    double pause_s = fmin(ask_every_s, limit_s / asks_per_limit);
    if (now_s - fmax(watch->moved_s, watch->asked_s) < pause_s)
        return;
    watch->asked_s = now_s;
    keepers_tell_all(&monitor->task->keepers, json_pack("{s:s}", "order", "activity"));
    if (monitor->mpirun->child.pid > 0)
        monitor_note_activity(monitor, activity_look(&watch->meter, monitor->mpirun->child.pid));
}

void monitor_describe_late(const struct monitor *monitor, char *text, size_t text_bytes)
{
    const struct exits *exits = &monitor->detector.exits;
    const struct notice *first = NULL;
    uint32_t late = 0;
    text[0] = '\0';
    for (uint32_t i = 0; i < exits->count; i++) {
        const struct notice *notice = &exits->list[i].notice;
        if (beats_knows(monitor->detector.beats, notice->host, notice->pid))
            continue;
        first = first ? first : notice;
        late++;
    }
    if (late == 0)
        return;
    int used = snprintf(text, text_bytes, ": process %d on host %s", first->pid, first->host);
    if (late > 1 && used >= 0 && (size_t)used < text_bytes)
        used += snprintf(text + used, text_bytes - (size_t)used, " and %u others", late - 1);
    if (used >= 0 && (size_t)used < text_bytes)
        snprintf(text + used, text_bytes - (size_t)used, " %s not opened the task",
                 late > 1 ? "have" : "has");
}

/* An mpirun held by a debugger is not in state 'T', so it is spared. Stopped ranks are found by
 * their parents (host/rank/rank_main.c). */
static void look_for_stopped(struct monitor *monitor, double now_s)
{
    struct opening_watch *watch = &monitor->opening;
    char host[BEAT_HOST_BYTES] = "", text[256];
    pid_t pid = monitor->mpirun->child.pid;
    if (now_s < watch->look_s)
        return;
    watch->look_s = now_s + look_every_s;
    if ((process_look_for_stop(&watch->stop, pid) - 1) * look_every_s <
        monitor->task->settings->detect_s)
        return;
    gethostname(host, sizeof host - 1);
    snprintf(text, sizeof text,
             "%.128s was stopped for %g s before the task had opened, and "
             "was killed",
             MESSAGE(MPIRUN, "%d %s", pid, host)->text, monitor->task->settings->detect_s);
    if (kill(pid, SIGKILL) == 0)
        task_warn(monitor->task, text);
}

static void look_at_opening(struct monitor *monitor)
{
    struct opening_watch *watch = &monitor->opening;
    double now_s = clock_now_s();
    uint32_t arrived = monitor->detector.exits.count + beats_count(monitor->detector.beats);
    if (arrived != watch->arrived)
        watch->moved_s = watch->advanced_s = now_s;
    watch->arrived = arrived;
    double limit_s = fmax(slow_s, slow_factor * monitor->timing.opened_s);
    if (monitor->task->settings->plain || monitor_has_opened(monitor))
        return;
    look_for_stopped(monitor, now_s);
    monitor_ask_for_activity(monitor);
    if (watch->is_told || now_s - watch->moved_s < limit_s)
        return;
    char late[256], text[384];
    monitor_describe_late(monitor, late, sizeof late);
    snprintf(text, sizeof text, "nothing has happened for %.0f s while the task starts%s", limit_s,
             late);
    watch->is_told = true;
    task_warn(monitor->task, text);
}

/* ---- ranks that end no step ---- */

void monitor_look_for_work(struct monitor *monitor, bool is_anew)
{
    const struct detector *detector = &monitor->detector;
    if (!stacks_ask_for_work(&detector->stacks, &monitor->task->keepers, detector->beats, is_anew))
        task_tell_type(monitor->task, SUPERVISOR_WORK_SEEN);
}

/* The kill of a fixed rank loses all steps since the newest copy, so a stop waits while the ranks
 * work. The end of the job needs time for that copy's checkpoint, and for the requeue. */
bool monitor_must_hurry(struct monitor *monitor)
{
    static const double look_s = 1, idle_s = 4, reserve_s = 10;
    const struct supervisor *supervisor = &monitor->task->supervisor;
    const struct stop_request *stop = &supervisor->stop;
    double now_s = clock_now_s(), end_s = supervisor->policy.job_end_s;
    if (!stop->is_asked || (!stop->is_taken && now_s < stop->asked_s + look_s))
        return false;
    if (!monitor->task->settings->has_fixed_ranks || (end_s != 0 && now_s > end_s - reserve_s))
        return true;
    /* A look interrupts a rank that computes, and most stops end within a step. */
    if (now_s > fmax(monitor->looked_s, stop->asked_s) + look_s) {
        monitor_look_for_work(monitor, monitor->looked_s < stop->asked_s);
        monitor->looked_s = now_s;
    }
    return now_s > fmax(stop->asked_s + look_s, supervisor->run.hang.quiet_since_s) + idle_s;
}

/* Ranks that are left alone are not asked for their stacks, since that would cut a sleep short. */
void monitor_tell_hang(struct monitor *monitor, double limit_s, bool restarts)
{
    char text[VIEWER_LINE_BYTES];
    struct task *task = monitor->task;
    if (restarts) {
        if (detector_tell_idle(&monitor->detector, &task->watch.status, limit_s, text, sizeof text))
            task_cut_off(task, OUTCOME_CUT_OFF, text);
        return;
    }
    snprintf(
        text, sizeof text,
        "the program has been idle for %.0f s after step %lld. onward leaves it alone, since %s",
        limit_s, (long long)monitor_newest_step(monitor),
        task->supervisor.run.hang.step <= task->supervisor.hung_step + 1 &&
                task->supervisor.hung_step > 0
            ? "a restart has not changed that"
            : "no restart is left");
    task_warn(task, text);
}

/* ---- a run directory that cannot be written ---- */

/* Writes to a nearly full disk fail and succeed in turn, so a failure or a recovery is reported
 * only once it has lasted. */
static const double told_after_s = 1, calm_s = 3;

static void tell_recovery(struct monitor *monitor)
{
    task_warn_message(monitor->task,
                      MESSAGE(DISK_BACK, "%s %.0f %s", rundir_path(monitor->task->settings->rundir),
                              monitor->disk.bad_s - monitor->disk.since_s,
                              strerror(monitor->disk.problem)));
}

/* Returns the errno of the last status write, or 0 if that write succeeded. */
static int current_problem(const struct monitor *monitor)
{
    return monitor->task->settings->plain ? monitor->plain->disk_errno
                                          : beats_telling(monitor->detector.beats).disk_errno;
}

static void look_at_disk(struct monitor *monitor)
{
    struct disk_full *disk = &monitor->disk;
    int problem = current_problem(monitor);
    double now_s = clock_now_s();
    if (problem) {
        disk->since_s = disk->problem ? disk->since_s : now_s;
        disk->bad_s = now_s;
        disk->problem = problem;
        if (!disk->is_told && now_s - disk->since_s >= told_after_s) {
            disk->is_told = true;
            task_say(monitor->task, "warning: cannot write into %s: %s; the task goes on",
                     rundir_path(monitor->task->settings->rundir), strerror(problem));
        }
    } else if (disk->problem && now_s - disk->bad_s >= calm_s) {
        if (disk->is_told)
            tell_recovery(monitor);
        *disk = (struct disk_full){.problem = 0};
    }
}

static bool has_given_up_commands(const struct monitor *monitor)
{
    return monitor->task->settings->has_commands &&
           mpirun_exited_with(monitor->mpirun, EXIT_RESUMABLE);
}

/* Members that close the task return its exit status. */
static int find_exit_status(const struct exits *exits)
{
    for (uint32_t i = 0; i < exits->count; i++) {
        int status = exits->list[i].notice.exit_status;
        if (status != 0 && status != EXIT_RESUMABLE)
            return status;
    }
    return EXIT_RESUMABLE;
}

int monitor_find_unrecorded_end(const struct monitor *monitor, char *text, size_t text_bytes)
{
    if (has_given_up_commands(monitor)) {
        snprintf(text, text_bytes, "no disk space came free in the run directory");
        return EXIT_RESUMABLE;
    }
    if (plain_lacks_room(monitor->plain, text, text_bytes))
        return EXIT_RESUMABLE;
    if (monitor->task->settings->plain || monitor->disk.problem == 0 ||
        !beats_have_left(monitor->detector.beats))
        return -1;
    int status = find_exit_status(&monitor->detector.exits);
    snprintf(text, text_bytes, "%s, and %.400s cannot be written to record it: %s",
             status == EXIT_RESUMABLE ? message_text(MESSAGE_ALL_ENDED)
                                      : "the program failed, as its output tells",
             rundir_path(monitor->task->settings->rundir), strerror(monitor->disk.problem));
    return status;
}

/* ---- the life of the monitor ---- */

/* The notices of earlier processes are read first, so that none counts for this incarnation. */
void monitor_begin(struct monitor *monitor)
{
    detector_listen(&monitor->detector);
    detector_begin(&monitor->detector, monitor->task->incarnation);
    activity_clear(&monitor->opening.meter);
    double now_s = clock_now_s();
    monitor->opening = (struct opening_watch){.moved_s = now_s, .advanced_s = now_s};
    monitor->timing = (struct timing){
        .turned_s = now_s, .opened_s = monitor->timing.opened_s, .down_s = monitor->timing.down_s};
}

void monitor_look(struct monitor *monitor)
{
    excuse_steps(monitor);
    look_at_disk(monitor);
    look_at_opening(monitor);
}

void monitor_close(struct monitor *monitor)
{
    activity_clear(&monitor->opening.meter);
    detector_close(&monitor->detector);
}
