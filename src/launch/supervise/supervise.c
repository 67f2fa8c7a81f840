/* supervise.c - the parent of mpirun.
 *
 * mpirun's exit status says nothing: it is 0 after a node was lost and 137 after a loss that was
 * survived. The launcher relies on the run directory: complete.json, or a status with an exit code.
 * If mpirun exits without either, the launcher kills its leftovers and restarts it. The new
 * incarnation fences any process that is still alive elsewhere.
 *
 * One loop waits for signals, output and time; every wait in it has a bound. */
#include "launch/supervise/supervise.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <math.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/say.h"
#include "host/clean.h"
#include "host/segments.h"
#include "host/session.h"
#include "launch/follow/prometheus.h"
#include "launch/supervise/freeze.h"
#include "launch/supervise/host_changes.h"
#include "launch/supervise/joins.h"
#include "launch/supervise/lost_hosts.h"
#include "launch/supervise/notify.h"
#include "launch/supervise/supervise_internal.h"
#include "store/io/file.h"

enum { TURN_MS = 50 };

static const double told_s = 3, untold_s = 0.3, epoch_limit_s = 5;
/* Once the members of a planned start have left in order, mpirun has nothing more to do. */
static const double move_settle_s = 0.5;
/* The last output of a rank may reach mpirun after the notice of its exit. */
static const double last_output_s = 0.1;
/* Prometheus scrapes at intervals of 15 s or more. */
static const double metrics_s = 10, no_metrics_s = 1;

void supervise_defaults(struct supervise_settings *settings)
{
    settings->detect_s = 5;
    settings->hang_s = -1;
    settings->start_s = 600;
    settings->stop_s = 60;
    settings->settle_s = 10;
}

/* Only the launcher knows how a lost process ended, so it logs that for later readers. */
static void log_end(struct supervisor *s, const json_t *lost, const char *how)
{
    json_t *extra = json_pack("{s:O, s:O, s:s}", "host", json_object_get(lost, "host"), "pid",
                              json_object_get(lost, "pid"), "how", how);
    rundir_event(s->settings->rundir, "ended", json_integer_value(json_object_get(lost, "epoch")),
                 json_integer_value(json_object_get(lost, "step")), extra, NULL);
    json_decref(extra);
}

/* Returns a copy of the event, which the caller releases. A "lost" event gains how the process
 * ended, which only the launcher knows, so that every report of the loss can show it. */
static json_t *add_end(struct supervisor *s, const json_t *event)
{
    char how[32];
    json_t *whole = json_copy((json_t *)event);
    const char *host = json_string_value(json_object_get(event, "host"));
    const char *what = json_string_value(json_object_get(event, "event"));
    if (!host || !what || strcmp(what, "lost") != 0)
        return whole;
    const struct process_exit *process = detector_await_end(
        &s->detector, host, json_integer_value(json_object_get(event, "pid")), &s->mpirun.child);
    if (process) {
        exits_name(process, how, sizeof how);
        json_object_set_new(whole, "ended", json_string(how));
        log_end(s, event, how);
    }
    return whole;
}

static void show_event(void *context, const json_t *logged)
{
    struct supervisor *s = context;
    json_t *event = add_end(s, logged);
    char text[PROGRESS_LINE_BYTES];
    const char *name = json_string_value(json_object_get(event, "event"));
    const char *what = name ? name : "";
    /* Timing comes first, because the line for an epoch shows how long the relaunch took. */
    timing_see_event(s, event);
    s->events.in_seconds = s->watch.seen && s->watch.status.step_count >= RUNDIR_ENDLESS_STEPS;
    losses_note(&s->losses, event);
    requests_event(s, event);
    detector_event(&s->detector, event);
    if (progress_event(&s->events, event, text, sizeof text))
        (strcmp(what, "warning") ? display_line : display_warning)(s->settings->display, text);
    json_decref(event);
}

static void write_metrics(struct supervisor *s)
{
    if (clock_now_s() < s->metrics_next_s)
        return;
    bool is_written = prometheus_write(s->settings->rundir, NULL);
    s->metrics_next_s = clock_now_s() + (is_written ? metrics_s : no_metrics_s);
}

void supervise_warn_of_host(struct supervisor *s, const char *host, const char *text)
{
    json_t *extra = json_pack("{s:s, s:s*}", "text", text, "host", host);
    rundir_event(s->settings->rundir, "warning", s->watch.status.epoch, s->watch.status.step, extra,
                 NULL);
    json_decref(extra);
}

void supervise_warn(struct supervisor *s, const char *text)
{
    supervise_warn_of_host(s, NULL, text);
}

static void look_at_notify(struct supervisor *s)
{
    char text[PATH_MAX];
    if (notify_has_failed(s->settings->notify, text, sizeof text))
        supervise_warn(s, text);
}

static void turn_within(struct supervisor *s, int limit_ms)
{
    struct pollfd fds[] = {{s->stopping.signal_fd, POLLIN, 0},
                           {s->mpirun.child.output, POLLIN, 0},
                           {s->mpirun.child.error_output, POLLIN, 0}};
    if (poll(fds, sizeof fds / sizeof *fds, limit_ms) < 0 && errno != EINTR)
        sleep_s(limit_ms / 1e3);
    stopping_look(s);
    mpirun_look(&s->mpirun);
    requests_look_at_batch(s);
    rundir_live(s->settings->rundir);
    write_metrics(s);
    look_at_notify(s);
}

void supervise_turn(struct supervisor *s)
{
    turn_within(s, TURN_MS);
}

void supervise_pause(struct supervisor *s, double seconds)
{
    double deadline_s = clock_now_s() + seconds;
    while (clock_now_s() < deadline_s && !stopping_must_end(s))
        supervise_turn(s);
}

static void look(struct supervisor *s)
{
    char text[PROGRESS_LINE_BYTES];
    watch_look(&s->watch, show_event, s);
    if (!s->watch.seen)
        return;
    timing_see_status(s);
    if (!s->timing.has_epoch && clock_now_s() - s->timing.seen_s < epoch_limit_s)
        return; /* The first lineup must be shown before any progress. */
    progress_status(&s->watch.status, text, sizeof text);
    display_status(s->settings->display, text);
}

static enum outcome watch_task(struct supervisor *s)
{
    for (;;) {
        supervise_turn(s);
        freeze_look(s);
        if (s->settings->look)
            s->settings->look(s->settings->look_context, s->settings->display);
        timing_excuse_pause(s);
        /* Read this before look(), so that look() sees everything that an ended mpirun wrote. */
        bool gone = s->mpirun.child.ended;
        bool is_over = plain_turn(s, gone);
        look(s);
        lost_hosts_look(s);
        host_changes_look(s);
        joins_look(s, false);
        move_settle(s);
        returns_look(s);
        bool overdue = move_look(s);
        stopping_look_for_request(s);
        beats_hurry(s->detector.beats, stopping_hurries(s));
        bool cut_off = detector_look(&s->detector, &s->watch.status, s->cut_off, sizeof s->cut_off);
        timing_excuse_steps(s);
        room_look(s);
        opening_look(s);
        if (s->watch.complete)
            return OUTCOME_COMPLETE;
        if (s->watch.seen && s->watch.status.exit_code > 0)
            return OUTCOME_ENDED;
        if (restart_is_poisoned(s))
            return OUTCOME_POISON;
        if (gone && !plain_waits(s))
            return OUTCOME_GONE;
        if (stopping_must_end(s))
            return OUTCOME_SIGNAL;
        if (overdue)
            return OUTCOME_MOVE;
        if (cut_off || is_over)
            return OUTCOME_CUT_OFF;
        if (timing_is_silent(s))
            return OUTCOME_SILENT;
    }
}

/* The batch system may end mpirun by a signal to the job. The news of that signal comes a moment
 * later. */
static void await_news(struct supervisor *s)
{
    bool by_signal = mpirun_exited_with(&s->mpirun, 128 + SIGTERM);
    double deadline_s = clock_now_s() + (by_signal ? told_s : untold_s);
    const struct batch_system *batch = batch_now();
    while (batch && batch->listener && batch->listener->may_signal() && !s->stopping.signal &&
           clock_now_s() < deadline_s)
        supervise_turn(s);
}

/* Warns of processes that still run after the task has ended. */
static void tell_running(struct supervisor *s, double limit_s)
{
    char who[160], text[256];
    detector_listen(&s->detector);
    if (!exits_name_running(&s->detector.exits, who, sizeof who))
        return;
    snprintf(text, sizeof text, "warning: %s still ran %.0f s after the end of the task: killed",
             who, limit_s);
    display_warning(s->settings->display, text);
}

/* Without fault tolerance a loss ends mpirun and the controller, so the launcher must log the
 * loss. */
static void tell_fatal_loss(struct supervisor *s)
{
    const struct command_settings *command = &s->settings->allotment->command;
    int status = s->mpirun.child.status;
    bool restarts = !command_recovers_in_place(command);
    if (restarts && s->watch.seen && !s->plain.settings && !s->stopping.signal && WIFEXITED(status))
        detector_tell_first_loss(&s->detector, &s->watch.status, WEXITSTATUS(status));
}

/* Returns true if every rank has reported its exit, and no child of a member needs time to end. */
static bool have_all_left(struct supervisor *s)
{
    char who[160];
    const struct exits *exits = &s->detector.exits;
    detector_listen(&s->detector);
    return s->settings->grace_s == 0 && exits->count >= s->settings->allotment->rank_count &&
           !exits_name_running(exits, who, sizeof who);
}

/* Gives mpirun time to exit by itself. `moves` means that a planned restart is waiting. */
static void await_mpirun(struct supervisor *s, bool moves)
{
    double limit_s = s->settings->grace_s + (moves ? move_settle_s : s->settings->settle_s);
    double deadline_s = clock_now_s() + limit_s;
    int signals = s->stopping.count;
    while (!s->mpirun.child.ended && s->stopping.count == signals &&
           clock_now_s() < fmax(deadline_s, s->timing.leaves_until_s)) {
        if (moves && have_all_left(s))
            deadline_s = fmin(deadline_s, clock_now_s() + last_output_s);
        supervise_turn(s);
        watch_look(&s->watch, show_event, s);
    }
    if (!moves && !s->mpirun.child.ended && s->stopping.count == signals)
        tell_running(s, limit_s);
}

/* Waits for mpirun to exit, kills the remaining processes, and shows their last output. */
static void settle(struct supervisor *s, enum outcome outcome)
{
    bool moves = outcome == OUTCOME_ENDED && move_is_made(s);
    struct run_status last = s->watch.status;
    if (moves)
        move_tell(s, true);
    if (outcome == OUTCOME_COMPLETE || outcome == OUTCOME_ENDED)
        await_mpirun(s, moves);
    if (outcome == OUTCOME_GONE)
        await_news(s);
    /* Listen before the kill, because the killed processes will report their exits too. */
    detector_listen(&s->detector);
    if (outcome == OUTCOME_GONE)
        tell_fatal_loss(s);
    freeze_members(s);
    supervise_kill(s);
    watch_look(&s->watch, show_event, s);
    if (moves)
        s->watch.status = last;
    if (moves && !move_is_made(s)) /* A real stop was requested meanwhile. */
        move_tell(s, false);
}

void supervise_kill(struct supervisor *s)
{
    if (!mpirun_kill(&s->mpirun))
        say("some processes of the task could not be killed");
    turn_within(s, 0); /* The writers are dead, so their last output is in the pipes already. */
    mpirun_close(&s->mpirun);
}

int supervise_start(struct supervisor *s, int64_t incarnation, struct error *error)
{
    char number[32];
    snprintf(number, sizeof number, "%lld", (long long)incarnation);
    setenv("ONWARD_INCARNATION", number, 1);
    int code = plain_prepare(s, incarnation, error);
    if (code != ONWARD_OK)
        return code;
    return mpirun_start(&s->mpirun, s->settings->rundir, s->settings->display,
                        s->settings->allotment->argv, incarnation, error);
}

/* Exports the step reached and its time, so that the next incarnation can report what the loss
 * cost. */
static void hand_on_last_step(const struct supervisor *s)
{
    const struct watch *watch = &s->watch;
    char text[32];
    snprintf(text, sizeof text, "%lld", (long long)restart_reached_step(s));
    setenv("ONWARD_REACHED_STEP", text, 1);
    snprintf(text, sizeof text, "%.3f", watch->stepped_at_s);
    if (watch->stepped_at_s > 0)
        setenv("ONWARD_STEPPED_AT", text, 1);
}

static enum outcome run_incarnation(struct supervisor *s, struct error *error, int *code)
{
    watch_start(&s->watch, s->settings->rundir, s->incarnation);
    s->events.restart_s = 0;
    detector_begin(&s->detector, s->incarnation);
    opening_begin(&s->opening, clock_now_s());
    *code = s->mpirun.is_early ? ONWARD_OK : supervise_start(s, s->incarnation, error);
    s->mpirun.is_early = false;
    requests_listen(s, true);
    enum outcome outcome = OUTCOME_GONE;
    timing_begin(&s->timing);
    if (*code == ONWARD_OK) {
        outcome = watch_task(s);
        timing_end(&s->timing);
        settle(s, outcome);
        hand_on_last_step(s);
    } else if (child_may_start_later(error)) {
        *code = ONWARD_OK;
        outcome = OUTCOME_UNSTARTED;
        snprintf(s->cut_off, sizeof s->cut_off, "%.*s", (int)sizeof s->cut_off - 1, error->text);
    }
    requests_listen(s, false);
    watch_end(&s->watch);
    if (s->watch.complete) /* The task may have completed while mpirun was settling. */
        return OUTCOME_COMPLETE;
    return outcome;
}

static int supervise_all(struct supervisor *s, struct error *error)
{
    unsetenv("ONWARD_START");
    unsetenv("ONWARD_STEPPED_AT"); /* An enclosing task may have set these variables. */
    unsetenv("ONWARD_REACHED_STEP");
    bool again;
    int code = restart_begin(s, &again, error);
    while (code == ONWARD_OK && again) {
        enum outcome outcome = run_incarnation(s, error, &code);
        if (code == ONWARD_OK)
            code = restart_decide(s, outcome, &again, error);
        if (code != ONWARD_OK)
            restart_fail(s, error);
    }
    return code;
}

/* Returns true if the task stopped for a planned restart, and a checkpoint holds its newest step.
 * The launcher is ending instead of restarting, so the copies on the hosts are not needed. */
static bool has_saved_all(const struct supervisor *s)
{
    const struct run_status *status = &s->watch.status;
    return s->move.request[0] && status->exit_code == EXIT_RESUMABLE &&
           status->checkpoint_step >= status->step;
}

/* Kills the task's remaining processes on all hosts, however it ended. The copies of a complete
 * task's state are removed too. If another launcher took over, its incarnations are left alone. */
static void sweep(struct supervisor *s)
{
    char names[256];
    /* If the check fails, another launcher may own the task. */
    bool is_ours = rundir_check_fence(s->settings->rundir, NULL) == ONWARD_OK;
    bool cleans = is_ours && (s->watch.complete || has_saved_all(s));
    int64_t before = is_ours ? 0 : s->incarnation + 1;
    const struct places *places = &s->settings->allotment->places;
    /* An mpirun whose launcher was killed may have recreated its session directory. */
    session_remove_strays();
    if (places->count == 0) {
        segments_remove();
        if (cleans)
            clean_copies(s->settings->rundir, places->task, places->local_directory);
    }
    if (places_sweep(&s->settings->allotment->places, before, cleans, names, sizeof names) > 0)
        say("no answer from %s: what may be left of the task there was not ended", names);
}

static bool kill_on_host(void *context, const char *host, int32_t pid)
{
    const struct supervisor *s = context;
    return places_kill(&s->settings->allotment->places, host, pid);
}

static int open_detector(struct supervisor *s, struct error *error)
{
    struct detector_settings settings = {
        .detect_s = s->settings->detect_s,
        .hang_s = s->settings->hang_s,
        .rundir = s->settings->rundir,
        .hears_nobody = s->settings->plain != NULL,
        .is_local = s->settings->allotment->places.count == 0,
        .awaits_mpi = command_may_outlive_hosts(&s->settings->allotment->command),
        .kill_on_host = kill_on_host,
        .context = s};
    return detector_open(&s->detector, &settings, error);
}

int supervise(const struct supervise_settings *settings, struct supervise_result *result,
              struct error *error)
{
    struct supervisor *s = calloc(1, sizeof *s);
    *result = (struct supervise_result){.exit_code = 1};
    if (!s)
        return error_set(error, ONWARD_ERR_MEMORY, "supervisor: out of memory");
    s->settings = settings;
    s->result = result;
    s->incarnation = settings->incarnation;
    s->restart.best_checkpoint = -1;
    s->budget.max = settings->max_restarts;
    s->host_watch.path = settings->hostfile;
    host_watch_start(&s->host_watch);
    returns_start(&s->returns);
    mpirun_init(&s->mpirun);
    s->detector.listener.fd = -1;
    double begin_s = clock_now_s();
    int code = stopping_open(&s->stopping, error);
    if (code == ONWARD_OK)
        code = child_adopt_orphans(error);
    if (code == ONWARD_OK)
        code = open_detector(s, error);
    if (code == ONWARD_OK)
        code = plain_open(s, error);
    if (code == ONWARD_OK)
        code = supervise_all(s, error);
    display_clear(settings->display);
    returns_end(s);
    if (s->mpirun.has_started)
        sweep(s);
    prometheus_write(settings->rundir, *result->state ? result->state : NULL);
    result->seconds = clock_now_s() - begin_s;
    result->status = s->watch.status;
    result->incarnation = s->incarnation;
    result->signal = s->stopping.signal;
    stopping_close(&s->stopping);
    detector_close(&s->detector);
    plain_close(&s->plain);
    free(s);
    return code;
}
