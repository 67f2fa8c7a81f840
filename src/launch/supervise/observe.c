/* observe.c - watches mpirun, the keepers and the run directory, and tells the supervisor.
 *
 * mpirun's exit status says nothing: it is 0 after a node was lost and 137 after a loss that was
 * survived. The launcher relies on the run directory: complete.json, or a status with an exit
 * code. */
#include <dirent.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/keeper_call.h"
#include "base/match.h"
#include "base/message.h"
#include "base/say.h"
#include "launch/follow/event.h"
#include "launch/follow/guesses.h"
#include "launch/follow/prometheus.h"
#include "launch/pool/host_changes.h"
#include "launch/supervise/rollback.h"
#include "launch/supervise/supervision.h"
#include "launch/task/notify.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

/* Resident programs stand still from the end of one mpirun until the launcher has seen that end. */
enum { TURN_MS = 50, HANDOVER_TURN_MS = 2 };

/* The news of a signal to the job comes a moment after that signal has ended mpirun. */
static const double signal_news_s = 3;
static const double first_lineup_s = 5;
/* Prometheus scrapes at intervals of 15 s or more. */
static const double metrics_s = 10, no_metrics_s = 1;

/* ---- the keepers ---- */

static void tell_of_host(struct supervision *s, enum supervisor_event_type type, uint32_t host)
{
    task_tell(&s->task, (struct supervisor_event){.type = type,
                                                  .host = host,
                                                  .flag = s->task.places->list[host].is_unknown});
}

static void note_heard(void *context, uint32_t host)
{
    tell_of_host(context, SUPERVISOR_HOST_HEARD, host);
}

static void note_answer(void *context, uint32_t host)
{
    struct supervision *s = context;
    board_send(&s->task.board, host);
    health_note_answer(&s->health, host); /* The answer may complete the hosts of the next start. */
    task_tell(&s->task, (struct supervisor_event){.type = SUPERVISOR_HOST_ANSWERED,
                                                  .host = host,
                                                  .count = s->task.keepers.links[host]->programs});
    leadership_see_host(&s->leadership, host, true);
}

static void note_failure(void *context, uint32_t host)
{
    struct supervision *s = context;
    const struct place *place = &s->task.places->list[host];
    struct error error;
    const struct link *link = s->task.keepers.links[host];
    bool lacks_onward = s->job_step.is_held && link && link_lacks_keeper(link);
    tell_of_host(s, SUPERVISOR_HOST_FAILED, host);
    /* The host would not see the run directory, or onward, for the rest of the job. */
    if ((place->is_blind || lacks_onward) && batch_now() &&
        s->task.supervisor.state == TASK_REACHING) {
        error_set(&error, ONWARD_ERR_INPUT, "%s", place->reason);
        task_fail(&s->task, &error);
    }
}

static void note_memory_kill(struct supervision *s, uint32_t host, int64_t limit_mib)
{
    cause_take_memory_kill(&s->cause, host, limit_mib);
    health_note_memory_kill(&s->health, host);
}

static void note_programs(struct supervision *s, uint32_t host, const json_t *message)
{
    bool is_of_standby = event_number(message, "start") == s->standby.start;
    task_tell(&s->task,
              (struct supervisor_event){
                  .type = SUPERVISOR_HOST_PROGRAMS,
                  .host = host,
                  .count = (uint32_t)event_number(message, "ready"),
                  .relays = is_of_standby ? (uint32_t)event_number(message, "relays") : 0});
    if (json_is_true(json_object_get(message, "needs_mpi")) &&
        s->task.supervisor.policy.is_resident)
        task_tell_outcome(&s->task, OUTCOME_NEEDS_MPI);
}

static void note_failed_check(struct supervision *s, uint32_t host, const json_t *message)
{
    char text[VIEWER_LINE_BYTES];
    const char *name = s->task.places->list[host].host.name;
    snprintf(text, sizeof text, "host %.80s has failed its health check (%.200s)", name,
             event_text(message, "unhealthy"));
    health_accuse(&s->health, name, EVIDENCE_PROOF, text);
}

/* A controller's first call has no event. A full disk only delays the line. */
static void log_event(struct supervision *s, json_t *event)
{
    s->chores.has_call = true;
    if (json_is_object(event))
        rundir_log(s->task.settings->rundir, event, NULL);
}

/* doc/developers/channel.md lists the calls. A call of an earlier incarnation has no effect,
 * and neither has one from a host that mpirun goes on without. */
static void take_call(struct supervision *s, uint32_t host, const json_t *message)
{
    struct task *task = &s->task;
    struct keepers_call call = {host, event_number(message, "call")};
    const char *kind = event_text(message, "kind");
    bool is_current = event_number(message, "incarnation") == task->incarnation;
    bool is_of_step =
        s->job_step.settings && event_number(message, "job_step") == s->job_step.record.number;
    const struct supervised_host *from = &task->supervisor.hosts[host];
    is_current &= s->lost_hosts.count == 0 || from->share > 0;
    bool is_running = is_current && supervisor_is_running(&task->supervisor);
    json_t *value = NULL;
    if (board_take(&task->board, call, message))
        return;
    if (!strcmp(kind, "rollback") && is_current) {
        rollback_take(&s->rollback, task, call, event_number(message, "step"));
        return;
    }
    if (!strcmp(kind, "rank")) {
        job_step_take_report(&s->job_step, call, message);
        return;
    }
    if (!strcmp(kind, "dead_links") && is_running) {
        link_watch_take_probes(s->monitor.detector.links, call, message);
        return;
    }
    if (!strcmp(kind, "slots") && is_running) { /* The answer needs the events before the call. */
        s->lost_hosts.slots_call = call;
        return;
    }
    if (!strcmp(kind, "event") && is_current)
        log_event(s, json_object_get(message, "event"));
    else if (!strcmp(kind, "member"))
        lost_hosts_take_member(&s->lost_hosts, host, message);
    else if (!strcmp(kind, "spawn") && is_running)
        value = lost_hosts_take_spawn(&s->lost_hosts, message);
    else if (!strcmp(kind, "request") && is_running)
        value = request_queue_fetch(&task->requests);
    else if (!strcmp(kind, "script") && (is_current || is_of_step))
        value = script_news_take(&s->cause.script, task, message, cause_sees_outage(&s->cause));
    else if (!strcmp(kind, "rank_end") && is_running)
        cause_take_rank_end(&s->cause, message);
    else if (!strcmp(kind, "timeout") && is_running)
        beats_note_timeout(s->monitor.detector.beats, (double)event_number(message, "waited_s"),
                           clock_now_s());
    else if (!strcmp(kind, "processes") && is_running)
        detector_take_processes(&s->monitor.detector, message);
    else if (json_is_true(json_object_get(message, "minority")) &&
             supervisor_is_unsure(&task->supervisor, clock_now_s()))
        return; /* The members wait without a step, until the lost hosts cause a relaunch. */
    else if (!strcmp(kind, "confirm"))
        value = json_boolean(is_running);
    else if (!strcmp(kind, "evidence"))
        health_take_evidence(&s->health, json_object_get(message, "facts"));
    else if (!strcmp(kind, "standstill"))
        value = json_real(beats_standstill_s(s->monitor.detector.beats, clock_now_s()));
    keepers_reply(&task->keepers, call, value);
}

static void take_message(void *context, uint32_t host, const json_t *message)
{
    struct supervision *s = context;
    size_t size = 0;
    char *output = channel_decode(json_object_get(message, "output"), &size);
    char *warning = channel_decode(json_object_get(message, "warning"), NULL);
    bool is_error = event_number(message, "stream") == STDERR_FILENO;
    if (output)
        output_take(is_error ? &s->mpirun.error_output : &s->mpirun.output, output, size);
    else if (json_object_get(message, "kind"))
        take_call(s, host, message);
    else if (json_object_get(message, "unhealthy"))
        note_failed_check(s, host, message);
    else if (warning)
        task_warn(&s->task, warning);
    else if (json_object_get(message, "ready"))
        note_programs(s, host, message);
    else if (json_object_get(message, "dying"))
        tell_of_host(s, SUPERVISOR_HOST_DELAYED, host);
    else if (json_object_get(message, "activity"))
        monitor_note_activity(&s->monitor, (enum activity)event_number(message, "activity"));
    else if (json_object_get(message, "memory_kill"))
        note_memory_kill(s, host, event_number(message, "memory_kill"));
    else if (json_object_get(message, "works"))
        task_tell_type(&s->task, SUPERVISOR_WORK_SEEN);
    else if (json_object_get(message, "job_step"))
        job_step_take_tasks(&s->job_step, host, message);
    else if (json_object_get(message, "flushed"))
        flush_take(&s->flush, host, message);
    else
        detector_take_message(&s->monitor.detector, host, message);
    free(output);
    free(warning);
}

static bool blames_directory(void *context)
{
    struct supervision *s = context;
    return rundir_try_write(s->task.settings->rundir, NULL) == ONWARD_OK;
}

static void note_lost_daemon(void *context, uint32_t host, int64_t start)
{
    struct supervision *s = context;
    const struct supervisor *supervisor = &s->task.supervisor;
    if (start == s->standby.start)
        task_tell_type(&s->task, SUPERVISOR_STANDBY_FAILED);
    if (start != s->mpirun.start || supervisor->hosts[host].state != HOST_WORKING)
        return;
    if (supervisor_may_go_on_without(supervisor, &supervisor->hosts[host]))
        health_note_lost_daemon(&s->health, host);
    else
        mpirun_note_lost_host(&s->mpirun, s->task.places->list[host].host.name);
    tell_of_host(s, SUPERVISOR_DAEMON_LOST, host);
}

struct keepers_listener observe_keepers(struct supervision *s)
{
    return (struct keepers_listener){
        s, note_heard, note_answer, note_failure, take_message, blames_directory, note_lost_daemon};
}

/* ---- the run directory ---- */

static void take_evidence_file(struct supervision *s, const char *folder, const char *name)
{
    char path[PATH_MAX];
    bool is_note = ends_with(name, RUNDIR_NOTE_SUFFIX), is_rollback = !strcmp(name, "rollback");
    json_t *facts =
        is_note || is_rollback || ends_with(name, ".json") ? run_file_load(folder, name) : NULL;
    if (facts && is_rollback) {
        s->rollback.step = event_number(facts, "step");
        s->rollback.is_due = true;
    } else if (facts && file_join(path, sizeof path, folder, name, NULL) == ONWARD_OK &&
               unlink(path) == 0) {
        if (is_note)
            task_warn(&s->task, event_text(facts, "text"));
        else
            health_take_evidence(&s->health, facts);
    }
    json_decref(facts);
}

/* `onward drill' makes no calls, and leaves files in evidence/. A successor finds `rollback` there.
 */
static void read_evidence(struct supervision *s)
{
    static const double every_s = 0.25;
    char path[PATH_MAX];
    s->chores.evidence_s = clock_now_s() + every_s;
    int code =
        file_join(path, sizeof path, rundir_path(s->task.settings->rundir), "evidence", NULL);
    DIR *folder = code == ONWARD_OK ? opendir(path) : NULL;
    if (!folder)
        return;
    for (const struct dirent *entry; (entry = file_next_entry(folder));)
        take_evidence_file(s, path, entry->d_name);
    closedir(folder);
    guesses_log(s->task.settings->rundir, s->task.watch.status.step);
}

/* Only the launcher knows how a lost process ended. It adds that to the event, so that every report
 * of the loss can show it, and logs it for later readers. A relay that dies with its host would
 * make the wait for that news delay the restart. */
static void add_end(struct supervision *s, json_t *lost)
{
    char how[32];
    const char *host = event_text(lost, "host");
    int64_t pid = event_number(lost, "pid");
    const struct process_exit *process =
        s->task.supervisor.policy.is_resident
            ? exits_find(&s->monitor.detector.exits, host, pid)
            : detector_await_end(&s->monitor.detector, host, pid, &s->mpirun.child);
    if (process && !json_object_get(lost, "ended")) {
        exits_name(process, how, sizeof how);
        json_object_set_new(lost, "ended", json_string(how));
    }
    if (!json_object_get(lost, "ended"))
        return;
    json_t *extra = json_pack("{s:s, s:I, s:s}", "host", host, "pid", (json_int_t)pid, "how",
                              event_text(lost, "ended"));
    rundir_event(s->task.settings->rundir, "ended", event_number(lost, "epoch"),
                 event_number(lost, "step"), extra, NULL);
    json_decref(extra);
}

/* The workers of a slow host are named together, and get one call of the command. */
static void notify_of_slow(struct supervision *s, const json_t *event)
{
    static const double apart_s = 10;
    const char *what = event_text(event, "what");
    bool is_news = !strcmp(what, "replaced") || !strcmp(what, "left_out") ||
                   json_is_false(json_object_get(event, "again"));
    if (!is_news || clock_now_s() < s->chores.slow_quiet_s)
        return;
    s->chores.slow_quiet_s = clock_now_s() + apart_s;
    task_notify(&s->task, "slow", event_text(event, "text"), NULL, event_number(event, "step"));
}

/* Later starts of this launcher tell how many steps they have lost. */
static void tell_if_anew(struct supervision *s, const json_t *epoch)
{
    char text[VIEWER_LINE_BYTES];
    struct task *task = &s->task;
    if (task->starts.earlier_step <= 0 || task->supervisor.starts > 1 || s->chores.has_told_anew ||
        strcmp(event_text(epoch, "source"), "start") != 0 || task->settings->has_commands ||
        task->watch.status.step_count >= RUNDIR_ENDLESS_STEPS ||
        rundir_read_rewind(task->settings->rundir) == task->incarnation)
        return;
    s->chores.has_told_anew = true;
    snprintf(
        text, sizeof text,
        "the task begins at step 0: it had reached step %lld, but left no checkpoint, and these "
        "hosts have no copy of its state",
        (long long)task->starts.earlier_step);
    task_warn(task, text);
}

static void take_event(void *context, const json_t *logged)
{
    struct supervision *s = context;
    const char *what = event_text(logged, "event");
    if (!strcmp(what, "relaunch")) { /* actions.c has shown it already. */
        health_see_event(&s->health, logged);
        return;
    }
    json_t *event = json_copy((json_t *)logged);
    if (!strcmp(what, "lost") && json_object_get(event, "host")) {
        read_evidence(s); /* The worker may have explained its end. */
        add_end(s, event);
    }
    /* A replacement starts without a new mpirun. After the end, nobody would show the warning. */
    bool is_restart =
        !strcmp(what, "epoch") && s->task.starts.count > 1; /* An edit may be that young. */
    if ((!strcmp(what, "lost") || is_restart) && supervisor_is_running(&s->task.supervisor))
        actions_check_inputs(s);
    /* Timing comes first, because the line for an epoch shows how long the relaunch took. */
    monitor_see_event(&s->monitor, event);
    if (!strcmp(what, "slow"))
        notify_of_slow(s, event);
    losses_note(&s->monitor.losses, event);
    requests_event(&s->requests, event);
    diagnosis_take_event(&s->cause.diagnosis, event);
    if (!strcmp(what, "lost"))
        cause_ask_for_memory_kill(&s->cause, event_text(event, "host"));
    if (strcmp(what, "lost") != 0 || !cause_excuses_hosts(&s->cause))
        health_see_event(&s->health, event);
    detector_event(&s->monitor.detector, event);
    rank_ends_take_event(&s->cause.ends, &s->task, event);
    /* The members write no checkpoint of a code with a recipe, whose stop has a line of its own. */
    if (!step_recipe_is_used(&s->job_step) || event_message(event) != MESSAGE_END_TIME)
        monitor_show_event(&s->monitor, event);
    if (!strcmp(what, "epoch"))
        tell_if_anew(s, event);
    json_decref(event);
}

void observe_files(struct supervision *s)
{
    watch_look(&s->task.watch, take_event, s);
    s->task.result->has_progressed |= s->task.watch.stepped_at_s > 0;
    if (s->requests.yield.is_told) /* The file has the launcher's own status by now. */
        s->task.watch.status = s->requests.yield.status;
}

static void show_status(struct supervision *s)
{
    if (!s->task.watch.seen)
        return;
    monitor_see_status(&s->monitor);
    /* The first lineup must be shown before any progress. */
    if (s->monitor.timing.has_epoch || clock_now_s() - s->monitor.timing.seen_s >= first_lineup_s)
        s->task.settings->viewer->status(s->task.settings->viewer->context, &s->task.watch.status);
}

static void tell_progress(struct supervision *s)
{
    const struct run_status *status = &s->task.watch.status;
    struct task_progress progress = {
        .has_status = s->task.watch.seen,
        .has_opened = monitor_has_opened(&s->monitor),
        .has_lineup = status->epoch > 0 || beats_epoch(s->monitor.detector.beats) > 0,
        .cannot_spawn = status->spawns_barred,
        .is_too_few = status->exit_code == EXIT_TOO_FEW,
        .is_resumable = status->exit_code == EXIT_RESUMABLE,
        .is_writing = status->in_flight.shared.bytes > 0,
        .have_all_left =
            s->task.supervisor.state == TASK_SETTLING && monitor_have_all_left(&s->monitor),
        .program_runs = s->cause.program_end.runs,
        .members = status->workers + status->spares + status->vacant + status->slow.removed,
        .workers = status->workers,
        .keeps_shards = status->keeps_shards,
        .least_workers = s->job_step.settings ? 0 : status->least_workers, /* see layout.h */
        .step = monitor_newest_step(&s->monitor),
        .left_s = status->pace.eta_s > 0 ? status->pace.eta_s : 0, /* NaN if it is missing */
        .moved_s = s->cause.program_end.runs
                       ? s->monitor.opening.worked_s
                       : beats_moved_s(s->monitor.detector.beats, clock_now_s()),
        .leaves_until_s = s->monitor.timing.leaves_until_s};
    progress.has_status &= status->epoch > 0 || status->exit_code >= 0;
    task_tell(&s->task,
              (struct supervisor_event){.type = SUPERVISOR_PROGRESS, .progress = progress});
    s->task.settings->allotment->min_workers = s->task.supervisor.policy.min_workers;
    if (s->task.watch.complete)
        task_tell_outcome(&s->task, OUTCOME_COMPLETE);
    if (s->task.watch.seen && status->exit_code > 0)
        task_tell_outcome(&s->task, OUTCOME_ENDED);
}

/* ---- mpirun ---- */

static void tell_gone(struct supervision *s)
{
    const struct batch_system *batch = batch_now();
    bool awaits_news = mpirun_exited_with(&s->mpirun, 128 + SIGTERM) && batch && batch->listener &&
                       batch->listener->may_signal();
    task_tell(&s->task, (struct supervisor_event){.type = SUPERVISOR_OUTCOME,
                                                  .outcome = OUTCOME_GONE,
                                                  .linger_s = awaits_news ? signal_news_s : 0});
}

/* A controller calls before it writes its first status. A call that takes longer than --detect
 * would come from a lost host, so twice that time shows a controller that makes no calls. */
static void demand_calls(struct supervision *s)
{
    struct error error;
    if (s->chores.has_call || s->task.settings->plain || s->task.watch.status.epoch <= 0 ||
        clock_now_s() < s->monitor.timing.seen_s + 2 * s->task.settings->detect_s)
        return;
    error_set(&error, ONWARD_ERR_INPUT,
              "the program does not call the launcher: expected it to be linked with libonward 0.8 "
              "or later, and to get the variable " CHANNEL_VARIABLE);
    task_fail(&s->task, &error);
}

/* Looks for every way in which the incarnation can fail. `is_gone` must be older than the last look
 * at the files, so that the files hold all that mpirun's processes wrote. */
static void look_for_failure(struct supervision *s, bool is_gone, bool lingers)
{
    beats_hurry(s->monitor.detector.beats, monitor_must_hurry(&s->monitor));
    bool is_cut_off = detector_look(&s->monitor.detector, &s->task.watch.status, s->task.cut_off,
                                    sizeof s->task.cut_off);
    monitor_look(&s->monitor);
    health_look(&s->health);
    board_release_lost(&s->task.board);
    rollback_look(&s->rollback, &s->task);
    if (*s->monitor.losses.poison)
        task_tell_outcome(&s->task, OUTCOME_POISON);
    if (is_gone && !plain_waits(&s->plain))
        tell_gone(s);
    if (is_cut_off)
        task_tell_outcome(&s->task, OUTCOME_CUT_OFF);
    if (lingers &&
        clock_now_s() > s->monitor.timing.leaves_until_s) /* A slow reader may take output. */
        task_cut_off(&s->task, OUTCOME_CUT_OFF, message_text(MESSAGE_MPIRUN_LINGERS));
    if (monitor_is_silent(&s->monitor))
        task_tell_outcome(&s->task, OUTCOME_SILENT);
}

static void look_at_incarnation(struct supervision *s)
{
    bool is_gone = s->mpirun.child.ended || lost_hosts_hold_mpirun(&s->lost_hosts);
    if (s->task.supervisor.state == TASK_SETTLING) {
        observe_files(s);
    } else {
        s->task.settings->viewer->turn(s->task.settings->viewer->context);
        monitor_excuse_pause(&s->monitor);
        bool lingers = plain_turn(&s->plain, &s->monitor.detector.exits, is_gone);
        observe_files(s);
        show_status(s);
        demand_calls(s);
        host_changes_look(&s->task, &s->host_watch);
        joins_look(&s->joins, false);
        requests_look_for_early_stop(&s->requests);
        requests_look_for_lone_worker(&s->requests);
        look_for_failure(s, is_gone, lingers);
        job_step_look(&s->job_step);
        mpirun_mute(&s->mpirun, s->job_step.is_held);
    }
    program_end_look(&s->cause.program_end);
    lost_hosts_look(&s->lost_hosts, s->cause.program_end.spawned_runs);
    tell_progress(s);
    if (is_gone)
        task_tell_type(&s->task, SUPERVISOR_MPIRUN_EXITED);
}

/* No controller runs, so the launcher answers requests itself. Another launcher may take the task
 * over meanwhile. */
static void look_while_waiting(struct supervision *s)
{
    struct error error;
    if (rundir_check_fence(s->task.settings->rundir, &error) == ONWARD_ERR_FENCED)
        task_fail(&s->task, &error);
    if (!task_is_waiting(&s->task))
        return;
    host_changes_look(&s->task, &s->host_watch);
    joins_look(&s->joins, false);
    requests_answer_while_waiting(&s->requests);
}

static void do_chores(struct supervision *s)
{
    char text[PATH_MAX];
    rundir_live(s->task.settings->rundir);
    rundir_write_kept(s->task.settings->rundir, NULL);
    if (clock_now_s() >= s->chores.evidence_s)
        read_evidence(s);
    if (notify_has_failed(s->task.settings->notify, text, sizeof text))
        task_warn(&s->task, text);
    if (clock_now_s() < s->chores.metrics_s)
        return;
    bool is_written = prometheus_write(s->task.settings->rundir, NULL);
    s->chores.metrics_s = clock_now_s() + (is_written ? metrics_s : no_metrics_s);
}

static bool has_backlog(const struct mpirun *mpirun)
{
    int output = 0, errors = 0;
    ioctl(mpirun->child.output, FIONREAD, &output);
    ioctl(mpirun->child.error_output, FIONREAD, &errors);
    return output >= PIPE_BUF || errors >= PIPE_BUF;
}

/* mpirun holds the output that a slow reader has not taken yet, so it must not be ended before.
 * After a long wait for the reader, the pipe may be empty only because mpirun has not run yet. */
static void pump_output(struct supervision *s)
{
    static const double backlog_s = 4, long_wait_s = 0.5;
    double begin_s = clock_now_s();
    bool was_behind = has_backlog(&s->mpirun);
    mpirun_pump(&s->mpirun);
    was_behind |= clock_now_s() - begin_s > long_wait_s;
    if ((was_behind || has_backlog(&s->mpirun)) &&
        s->monitor.timing.leaves_until_s < clock_now_s() + backlog_s)
        s->monitor.timing.leaves_until_s = clock_now_s() + backlog_s;
}

/* The keepers' beats wake the launcher often, so the files are read only once in a turn. */
void observe(struct supervision *s)
{
    const struct supervisor *supervisor = &s->task.supervisor;
    bool hands_over = supervisor->state == TASK_YIELDING && supervisor->changeover.has_standby;
    int turn_ms = hands_over ? HANDOVER_TURN_MS : TURN_MS;
    struct pollfd fds[] = {{s->signals.fd, POLLIN, 0},
                           {s->mpirun.child.output, POLLIN, 0},
                           {s->mpirun.child.error_output, POLLIN, 0},
                           {s->standby.child.output, POLLIN, 0},
                           {s->standby.child.error_output, POLLIN, 0}};
    bool had_ended = s->mpirun.child.ended;
    keepers_wait(&s->task.keepers, fds, sizeof fds / sizeof *fds, turn_ms);
    signals_look(&s->signals);
    child_reap();
    child_await(&s->mpirun.child, 0);
    child_await(&s->standby.child, 0);
    pump_output(s);
    mpirun_pump(&s->standby);
    signals_look_at_batch(&s->signals);
    leadership_look(&s->leadership);
    growth_look(&s->growth);
    flush_look(&s->flush);
    if (s->standby.child.pid > 0 && (s->standby.child.ended || mpirun_gives_up(&s->standby)))
        task_tell_type(&s->task, SUPERVISOR_STANDBY_FAILED);
    /* mpirun takes up to a second from its report of a lost host to its end. */
    bool gives_up = supervisor_is_running(supervisor) && !s->task.settings->plain &&
                    mpirun_gives_up(&s->mpirun);
    if (gives_up)
        task_tell_outcome(&s->task, OUTCOME_GONE);
    if (clock_now_s() < s->chores.look_s && s->mpirun.child.ended == had_ended && !hands_over &&
        !gives_up)
        return;
    s->chores.look_s = clock_now_s() + turn_ms / 2e3;
    if (supervisor_is_running(supervisor))
        look_at_incarnation(s);
    else if (supervisor->state < TASK_ENDING)
        look_while_waiting(s);
    if (supervisor->state < TASK_SWEEPING || supervisor->state == TASK_PAUSING ||
        supervisor->state == TASK_FLUSHING)
        do_chores(s);
}
