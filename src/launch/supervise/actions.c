/* actions.c - carries out what the supervisor has decided. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/message.h"
#include "base/say.h"
#include "host/programs/health_check.h"
#include "launch/follow/failure.h"
#include "launch/programs/first_programs.h"
#include "launch/supervise/rehearsal.h"
#include "launch/supervise/rollback.h"
#include "launch/supervise/supervision.h"
#include "launch/task/residents.h"
#include "store/rundir/run_file.h"

/* ---- a start of mpirun ---- */

static void export_number(const char *name, int64_t number)
{
    char text[32];
    snprintf(text, sizeof text, "%lld", (long long)number);
    setenv(name, text, 1);
}

static uint32_t count_planned(const struct supervision *s)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < s->task.places->count; i++)
        count += s->task.supervisor.hosts[i].next_share > 0;
    return count;
}

static void notify_of_hosts(const struct supervision *s, const char *cause, const json_t *lost)
{
    char hosts[2048];
    struct words words = words_start(hosts, sizeof hosts);
    for (size_t i = 0; i < json_array_size(lost); i++)
        words_add(&words, "%s%s", i ? "," : "", json_string_value(json_array_get(lost, i)));
    if (json_array_size(lost) > 0)
        task_notify(&s->task, "host-lost", cause, hosts, s->task.starts.best_step);
}

static void tell_relaunch(struct supervision *s)
{
    char cause[CAUSE_BYTES], failure[FAILURE_BYTES];
    json_t *lost = json_array();
    /* Without fault tolerance all members die at once, and their last heartbeats may be old. */
    bool is_least =
        s->task.settings->allotment->command.restarts && !s->task.supervisor.next.is_planned;
    cause_describe_with_hosts(&s->cause, cause, sizeof cause, lost);
    const char *told = s->task.settings->has_fixed_ranks ? failure : NULL;
    if (told)
        cause_tell_failure(&s->cause, failure, sizeof failure);
    bool is_own = script_news_note_restart(&s->cause.script, &s->task);
    bool is_retry = s->task.supervisor.next.follows_outage; /* The outage has had its line. */
    s->task.result->restarts += !is_own && !is_retry;
    s->task.result->hosts_lost += (uint32_t)json_array_size(lost);
    json_t *extra =
        json_pack("{s:s, s:i, s:O, s:o*, s:o*, s:s*}", "cause", cause, "restarts",
                  s->task.result->restarts, "hosts_lost", lost, "at_least",
                  is_least ? json_true() : NULL, "own", is_own ? json_true() : NULL, "told", told);
    rundir_event(s->task.settings->rundir, "relaunch", s->task.watch.status.epoch,
                 s->task.starts.last_step, extra, NULL);
    notify_of_hosts(s, told ? told : cause, lost);
    json_t *event =
        json_pack("{s:s, s:I, s:I, s:b, s:b, s:s, s:s*, s:I}", "event", "relaunch", "incarnation",
                  (json_int_t)s->task.incarnation, "step", (json_int_t)s->task.starts.last_step,
                  "at_least", is_least, "own", is_own, "cause", cause, "told", told, "hosts",
                  (json_int_t)(s->task.places->is_alone ? 0 : count_planned(s)));
    if (told && step_recipe_is_used(&s->job_step)) /* No step will end that the line could await. */
        json_object_update_new(event, json_pack("{s:b, s:s}", "own", true, "cause", told));
    if (!is_retry)
        monitor_show_event(&s->monitor, event);
    json_decref(event);
    json_decref(extra);
    json_decref(lost);
}

/* The claim names its mpirun, because members of a standby that was given up may still live. */
static void claim(struct supervision *s, bool is_again)
{
    struct rundir *rundir = s->task.settings->rundir;
    struct error error = {.errno_value = 0};
    if (rollback_carry_out(&s->rollback, &s->task, &error) != ONWARD_OK) {
        task_fail(&s->task, &error);
        return;
    }
    watch_end(&s->next_watch);
    watch_start(&s->next_watch, rundir, s->task.incarnation + 1);
    rundir_name_start(rundir,
                      s->standby.child.pid > 0 ? s->standby.start : s->task.starts.count + 1);
    int code = rundir_try_write(rundir, &error);
    if (code == ONWARD_OK || !rundir_may_recover(&error))
        code = rundir_claim(rundir, &s->task.incarnation, &error);
    if (code == ONWARD_OK) {
        /* The members that move to their ranks are onward's own affair, and so are members that
         * fail before the line has begun. */
        if ((s->job_step.wish != JOB_STEP_RESEAT || s->cause.script.wish != WISH_RESTART) &&
            (!s->job_step.is_held || s->cause.lost_host[0]))
            tell_relaunch(s);
        task_tell_type(&s->task, SUPERVISOR_CLAIMED);
        return;
    }
    if (!rundir_may_recover(&error)) {
        task_fail(&s->task, &error);
        return;
    }
    /* Name the directory, since the file does not matter. */
    error_set_errno(&s->cause.disk_error, code, error.errno_value, "cannot write into %s",
                    rundir_path(rundir));
    if (!is_again)
        task_say(&s->task,
                 "warning: %.400s: waiting at most %.0f s before the task is started again",
                 s->cause.disk_error.text, s->task.supervisor.policy.disk_s);
    task_tell_type(&s->task, SUPERVISOR_DISK_FULL);
}

static void take_plan(struct supervision *s)
{
    for (uint32_t i = 0; i < s->task.places->count; i++) {
        const struct supervised_host *host = &s->task.supervisor.hosts[i];
        struct place *place = &s->task.places->list[i];
        place->share = host->next_share;
        place->drained = host->standing == STANDING_DRAINED;
        place->usable = place->share > 0 ||
                        (host->standing == STANDING_LISTED && supervisor_host_answers(host));
    }
}

/* Exports the step reached and its time, so that the next incarnation can report what the loss
 * cost. A standby starts before that is known, and loses no step. */
static void hand_on_progress(const struct supervision *s, bool is_standby)
{
    char text[32];
    export_number("ONWARD_REACHED_STEP", is_standby ? 0 : s->task.starts.last_step);
    /* If the steps came and ended between two looks, the pause counts from the first relaunch. */
    bool is_seen = s->task.watch.stepped_at_s > 0;
    bool is_relaunch = s->task.incarnation > s->task.settings->incarnation;
    snprintf(text, sizeof text, "%.3f",
             is_seen ? s->task.watch.stepped_at_s : clock_since_1970_s());
    if (is_standby)
        unsetenv("ONWARD_STEPPED_AT");
    else if (is_seen || (is_relaunch && s->task.starts.last_step > 0))
        setenv("ONWARD_STEPPED_AT", text, is_seen);
    rehearsal_hand_on(s->task.settings->rundir, s->task.settings->incarnation, s->task.incarnation,
                      s->monitor.disk.problem == 0);
}

void actions_check_inputs(struct supervision *s)
{
    char text[2 * VIEWER_LINE_BYTES];
    if (first_programs_look(rundir_path(s->task.settings->rundir), text, sizeof text))
        task_warn(&s->task, text);
    if (first_programs_look_at_others(rundir_path(s->task.settings->rundir),
                                      s->task.settings->inputs, text, sizeof text))
        task_warn(&s->task, text);
}

/* Only mpirun gets ONWARD_INCARNATION, by which the keepers know the processes to kill. */
static int launch(struct supervision *s, struct mpirun *mpirun, int64_t incarnation,
                  struct error *error)
{
    struct allotment *allotment = s->task.settings->allotment;
    bool has_left_relays =
        s->task.settings->residents.relay && !s->task.supervisor.policy.is_resident;
    if (has_left_relays && allot_leave_wheel(allotment, error) != ONWARD_OK)
        return error->code;
    struct command_settings command = allotment->command;
    uint32_t member_count = allotment->member_count;
    take_plan(s);
    if (s->task.supervisor.stop.only_saves) {
        export_number("ONWARD_MIN_WORKERS", 1);
        export_number("ONWARD_ONLY_SAVES", 1);
    }
    if (s->task.starts.count > 0 || s->task.settings->keeps_first_versions)
        actions_check_inputs(s);
    residents_prepare(&s->task, &allotment->command);
    export_number("ONWARD_INCARNATION", incarnation);
    export_number("ONWARD_START", ++s->task.starts.count);
    allotment->member_count = supervisor_wanted_members(&s->task.supervisor);
    int code = job_step_launch(&s->job_step, allotment, error);
    if (code == ONWARD_OK)
        code = allot_command(allotment, incarnation, error);
    allotment->command = command;
    allotment->member_count = member_count;
    if (code == ONWARD_OK)
        code = plain_prepare(&s->plain, incarnation, error);
    if (code == ONWARD_OK)
        code = mpirun_start(mpirun, s->task.settings->rundir, s->task.settings->viewer, allotment,
                            incarnation, error);
    mpirun_mute(mpirun, s->job_step.is_held); /* One warning will give its reason. */
    mpirun->start = s->task.starts.count;
    unsetenv("ONWARD_INCARNATION");
    return code;
}

static void start_standby(struct supervision *s)
{
    struct error error;
    hand_on_progress(s, true);
    if (launch(s, &s->standby, s->task.incarnation + 1, &error) == ONWARD_OK)
        return;
    task_warn(&s->task, error.text);
    task_tell_type(&s->task, SUPERVISOR_STANDBY_FAILED);
}

static void tell_first_hosts(const struct supervision *s)
{
    uint32_t answering = 0;
    for (uint32_t i = 0; i < s->task.places->count; i++)
        answering += supervisor_host_answers(&s->task.supervisor.hosts[i]);
    if (answering < s->task.places->count)
        say("going on with %u of %u hosts", answering, s->task.places->count);
}

static void start(struct supervision *s, bool by_standby)
{
    struct error error = {.errno_value = 0};
    if (s->task.starts.count == 0) {
        tell_first_hosts(s);
        watch_start(&s->next_watch, s->task.settings->rundir, s->task.incarnation);
    } else if (!by_standby) {
        hand_on_progress(s, false);
    }
    s->task.watch = s->next_watch;
    s->next_watch = (struct watch){.events_fd = -1};
    cause_begin(&s->cause);
    s->monitor.losses.poison[0] = '\0';
    monitor_begin(&s->monitor);
    lost_hosts_begin(&s->lost_hosts);
    requests_begin(&s->requests);
    mpirun_close(&s->mpirun);
    int code = program_end_begin(&s->cause.program_end, &error);
    if (code == ONWARD_OK && !by_standby)
        code = launch(s, &s->mpirun, s->task.incarnation, &error);
    if (by_standby) {
        s->mpirun = s->standby;
        mpirun_init(&s->standby);
    }
    if (code == ONWARD_OK) {
        leadership_store(&s->leadership);
        leadership_send_charters(&s->leadership);
        signals_listen(&s->signals);
    } else {
        task_fail_start(&s->task, &error);
    }
}

/* ---- the hosts ---- */

/* The keepers kill the processes of the incarnations below this one. */
static int64_t first_to_spare(const struct supervision *s)
{
    const struct supervisor *supervisor = &s->task.supervisor;
    return s->task.incarnation + (supervisor->starts > 0 && !supervisor_is_running(supervisor));
}

static void drop(struct supervision *s, struct place *place, bool is_wanted)
{
    uint32_t host = task_host_index(&s->task, place);
    const struct link *link = s->task.keepers.links[host];
    bool is_silent = link && link->agent.pid > 0 && !link->has_failed && !place->reason[0];
    bool never_spoke = link && link->agent.pid > 0 && !link->has_failed && !link->has_spoken;
    if (is_silent || never_spoke)
        places_refuse(place, "it ", "does not answer");
    if (task_host(&s->task, place)->share > 0 && link && link->has_spoken)
        cause_note_lost_host(&s->cause, place, is_silent);
    keepers_drop(&s->task.keepers, host, false);
    leadership_see_host(&s->leadership, host, false);
    if (is_wanted)
        task_warn_of_host(&s->task, place->host.name, place->reason);
}

static void part(struct supervision *s, uint32_t host)
{
    if (s->task.supervisor.state >= TASK_ENDING)
        keepers_part(&s->task.keepers, host, s->parting.before, s->parting.removes_copies);
    else
        keepers_part(&s->task.keepers, host, s->task.incarnation, true);
}

/* The host must belong to the task's own batch job. */
static void give_back(struct supervision *s, const char *host)
{
    char text[VIEWER_LINE_BYTES];
    struct error error;
    const struct batch_system *batch = batch_now();
    if (!batch || !batch->give_host)
        return;
    if (batch->give_host(s->task.places, host, &error) == ONWARD_OK) {
        task_warn_message(&s->task, MESSAGE(HOST_GIVEN_BACK, "%.100s %s", host, batch->name));
        return;
    }
    snprintf(text, sizeof text, "host %.100s could not be given back to %s: %.200s", host,
             batch->name, error.text);
    task_warn(&s->task, text);
}

static void release(struct supervision *s, struct place *place, bool is_confirmed)
{
    char *names = s->parting.unconfirmed;
    size_t used = strlen(names);
    keepers_drop(&s->task.keepers, task_host_index(&s->task, place), is_confirmed);
    if (s->task.supervisor.state >= TASK_ENDING) {
        if (!is_confirmed && s->task.supervisor.starts > 0)
            snprintf(names + used, sizeof s->parting.unconfirmed - used, "%s%s", used ? ", " : "",
                     place->host.name);
        return;
    }
    if (!is_confirmed) {
        char text[VIEWER_LINE_BYTES];
        snprintf(text, sizeof text, "copies of the state may be left on host %.100s",
                 place->host.name);
        task_warn_of_host(&s->task, place->host.name, text);
    }
    if (task_host(&s->task, place)->standing != STANDING_LEAVING)
        return;
    /* The end of its job would kill the launcher before it has left. So its successor frees it. */
    if (place->is_local && leadership_resign(&s->leadership))
        return;
    if (place->job[0])
        joins_release(&s->task, place);
    else if (s->task.settings->job.give_back && !s->growth.is_job_ending &&
             (is_confirmed || s->task.settings->job.nodes.most == 0))
        give_back(s, place->host.name);
}

/* A host that is left out for its dead links has had the line of its quarantine. */
static void go_on_without(struct supervision *s, const struct place *place)
{
    const struct user_message *message = MESSAGE(HOST_LEFT_OUT, "%.80s", place->host.name);
    bool is_of_members = s->task.supervisor.policy.outlives_hosts;
    if (is_of_members)
        lost_hosts_declare(&s->lost_hosts, place);
    bool was_last = is_of_members && s->cause.lost_host[0] && monitor_have_all_left(&s->monitor);
    if (was_last)
        task_tell_outcome(&s->task, OUTCOME_HOST_LOST);
    else if (is_of_members)
        s->cause.lost_host[0] = '\0'; /* The host explains no later end of this mpirun. */
    if (place->is_unhealthy)
        return;
    s->task.result->hosts_lost++;
    task_notify(&s->task, "host-lost", message->text, place->host.name, s->task.watch.status.step);
    if (!was_last)
        task_warn_message(&s->task, message);
    if (is_of_members)
        health_note_lost_host(&s->health, place->host.name, NULL);
}

/* If the task ends here, its last message names the hosts that failed. */
static void announce(struct supervision *s, bool goes_on)
{
    if (s->task.settings->begins)
        say("%s", s->task.settings->begins);
    for (uint32_t i = 0; goes_on && i < s->task.places->count; i++)
        if (s->task.places->list[i].reason[0])
            say("%s", s->task.places->list[i].reason);
    s->cause.has_named_hosts = goes_on;
}

/* Shows a wait in the status, and tells --notify of a new one. */
static void show_waiting(struct supervision *s, const char *text, bool is_new)
{
    struct run_status status;
    if (is_new)
        task_notify(&s->task, "waiting", text, NULL, s->task.starts.best_step);
    if (rundir_read_status(s->task.settings->rundir, &status, NULL) != ONWARD_OK)
        return;
    snprintf(status.state, sizeof status.state, "waiting");
    snprintf(status.text, sizeof status.text, "%.255s", text);
    status.told[0] = '\0';
    status.incarnation = s->task.incarnation;
    status.exit_code = -1;
    rundir_write_status(s->task.settings->rundir, &status,
                        NULL); /* A full disk keeps the old status. */
}

static void tell_waiting(struct supervision *s, uint32_t members)
{
    char text[160];
    snprintf(text, sizeof text, "%.120s: waiting %g s",
             MESSAGE(FEW_FIT, "%u %s %u", members, members == 1 ? "" : "s",
                     s->task.supervisor.policy.min_workers)
                 ->text,
             s->task.supervisor.policy.wait_s);
    task_show(&s->task, MESSAGE_WAITING_FOR_HOSTS, text);
    show_waiting(s, text, true);
}

static void tell_outage(struct supervision *s, uint32_t pause_s, bool is_new)
{
    char failure[FAILURE_BYTES], limit[32], text[FAILURE_BYTES + 128];
    const struct supervisor *supervisor = &s->task.supervisor;
    cause_describe_outage(&s->cause, failure, sizeof failure);
    cause_name_duration(supervisor->outage.until_s - supervisor->now_s, limit, sizeof limit);
    snprintf(text, sizeof text, "outage: %.160s; trying again in %u s, and for up to %s", failure,
             pause_s, limit);
    json_t *extra =
        json_pack("{s:s, s:i}", "text", run_file_mend_text(text), "pause_s", (int)pause_s);
    rundir_event(s->task.settings->rundir, "outage", s->task.watch.status.epoch,
                 s->task.starts.best_step, extra, NULL);
    json_decref(extra);
    if (is_new)
        task_say(&s->task, "onward: %s", text);
    /* Unlike most outages, this one lasts until the user acts. */
    if (is_new && (s->cause.errno_value == ENOSPC || s->cause.errno_value == EDQUOT))
        task_say(&s->task, "warning: %s: waiting at most %s for disk space",
                 strerror(s->cause.errno_value), limit);
    show_waiting(s, text, is_new);
}

/* The kills that follow make the processes report their exits too, which would hide the culprit.
 * Without fault tolerance a loss ends the controller, so the launcher must log that loss. */
static void take_stock(struct supervision *s, bool is_overdue)
{
    char who[160];
    const struct child *mpirun = &s->mpirun.child;
    s->monitor.timing.down_s = clock_now_s();
    if (mpirun->pid <= 0)
        return;
    detector_listen(&s->monitor.detector);
    program_end_judge(&s->cause.program_end, s->cause.lost_host[0] || s->lost_hosts.count > 0 ||
                                                 mpirun_lost_host(&s->mpirun));
    if (is_overdue && !*s->cause.program_end.failure.text &&
        exits_name_running(&s->monitor.detector.exits, who, sizeof who))
        task_say(&s->task, "warning: %s still ran %.0f s after the end of the task: killed", who,
                 s->task.settings->grace_s + s->task.settings->settle_s);
    if (s->task.supervisor.run.outcome == OUTCOME_GONE && mpirun->ended &&
        WIFEXITED(mpirun->status) &&
        !command_recovers_in_place(&s->task.settings->allotment->command) && s->task.watch.seen &&
        !s->task.settings->plain && !s->task.result->signal)
        detector_tell_first_loss(&s->monitor.detector, &s->task.watch.status,
                                 WEXITSTATUS(mpirun->status));
}

/* A keeper's sweep writes into the run directory, and the keeper is silent while that hangs. So the
 * launcher first waits for a write of its own. The claim of the next start reports an error. */
static void await_file_server(const struct supervision *s)
{
    if (!s->task.places->is_alone)
        rundir_try_write(s->task.settings->rundir, NULL);
}

static void kill_mpirun(struct supervision *s)
{
    s->cause.had_lost_daemon = mpirun_lost_host(&s->mpirun) != NULL;
    if (!mpirun_kill(&s->mpirun, s->standby.child.pid))
        task_say(&s->task, "onward: some processes of the task could not be killed");
    const char *lost = mpirun_lost_host(&s->mpirun);
    const struct place *place = lost ? places_find(s->task.places, lost) : NULL;
    /* After any other outcome, the report may be about a daemon that was killed just now. */
    if (place && s->task.supervisor.run.outcome == OUTCOME_GONE)
        health_note_lost_daemon(&s->health, task_host_index(&s->task, place));
    await_file_server(s);
    keepers_wait(&s->task.keepers, NULL, 0, 0); /* for the last events; the hosts may answer, too */
    observe_files(s);
    watch_end(&s->task.watch);
    joins_look(&s->joins, true);
    if (place)
        task_tell(&s->task, (struct supervisor_event){.type = SUPERVISOR_DAEMON_LOST,
                                                      .host = task_host_index(&s->task, place)});
    struct aftermath aftermath = cause_weigh(&s->cause);
    if (cause_blame_spare(&s->cause, &aftermath))
        health_release(&s->health, s->job_step.nodes.is_new);
    else if (cause_excuses_hosts(&s->cause))
        health_acquit(&s->health);
    task_tell(&s->task,
              (struct supervisor_event){.type = SUPERVISOR_AFTERMATH, .aftermath = aftermath});
}

/* The hosts that a new launcher adopts have been working, and need no health check. */
static void sweep(struct supervision *s, const struct supervisor_action *action)
{
    bool is_reach = action->type == DO_REACH;
    bool returns = is_reach && s->task.supervisor.starts > 0 &&
                   !s->task.supervisor.hosts[action->host].is_awaited;
    struct keepers_sweep order = {.before = first_to_spare(s),
                                  .spares_standby = !is_reach && action->flag,
                                  .checks_job = is_reach && action->flag &&
                                                !s->task.places->list[action->host].job[0],
                                  .health_check = returns ? getenv(HEALTH_CHECK_VARIABLE) : NULL};
    keepers_sweep(&s->task.keepers, action->host, order);
}

static void carry_out_on_host(struct supervision *s, const struct supervisor_action *action)
{
    struct place *place = &s->task.places->list[action->host];
    if (action->type == DO_REACH || action->type == DO_SWEEP)
        sweep(s, action);
    else if (action->type == DO_DROP)
        drop(s, place, action->flag);
    else if (action->type == DO_PROGRAMS)
        residents_order(&s->task, action->host, action->count, 0);
    else if (action->type == DO_PART)
        part(s, action->host);
    else if (action->type == DO_RELEASE)
        release(s, place, action->flag);
    else
        go_on_without(s, place);
}

static void list_unhealthy(struct supervision *s)
{
    struct words words =
        words_start(s->task.result->unhealthy_hosts, sizeof s->task.result->unhealthy_hosts);
    for (uint32_t i = 0; i < s->task.places->count; i++) {
        const struct place *place = &s->task.places->list[i];
        if (place->is_unhealthy && words.used + strlen(place->host.name) + 1 < words.room)
            words_add(&words, "%s%s", words.used ? "," : "", place->host.name);
    }
}

/* The copies of the state are needed for a resume, unless a checkpoint has the newest step. Members
 * that stop remove their own, unless they yield or MPI has no fault tolerance. If another launcher
 * has taken the task over, its incarnations are left alone. */
static void plan_parting(struct supervision *s)
{
    const struct run_status *status = &s->task.watch.status;
    bool has_copies = s->task.supervisor.changeover.is_asked ||
                      s->task.settings->allotment->command.restarts || s->flush.saved_step > 0;
    bool has_saved_all = has_copies && status->exit_code == EXIT_RESUMABLE &&
                         status->checkpoint_step >= status->step;
    bool is_ours = rundir_check_fence(s->task.settings->rundir, NULL) == ONWARD_OK;
    s->parting.before = is_ours ? 0 : s->task.incarnation + 1;
    s->parting.removes_copies = is_ours && (s->task.watch.complete || has_saved_all);
}

/* If the withdrawal fails, the controller has just taken the request. */
static void withdraw_yield(struct supervision *s)
{
    task_tell_type(&s->task, requests_withdraw_yield(&s->requests) ? SUPERVISOR_YIELD_DROPPED
                                                                   : SUPERVISOR_YIELD_TAKEN);
}

static void end_task(struct supervision *s)
{
    while (job_step_await_stop(&s->job_step)) {
        signals_look(&s->signals);
        leadership_look(&s->leadership);
    }
    flush_close(&s->flush);
    flush_update_status(&s->flush);
    list_unhealthy(s);
    cause_end_task(&s->cause);
    plan_parting(s);
    job_step_conclude(&s->job_step);
}

void actions_carry_out(struct supervision *s, const struct supervisor_action *action)
{
    switch (action->type) {
    case DO_REACH:
    case DO_DROP:
    case DO_SWEEP:
    case DO_PROGRAMS:
    case DO_PART:
    case DO_RELEASE:
    case DO_GO_ON_WITHOUT:
        carry_out_on_host(s, action);
        break;
    case DO_ANNOUNCE:
        announce(s, action->flag);
        break;
    case DO_TELL_WAITING:
        tell_waiting(s, action->count);
        break;
    case DO_TELL_SAVING:
        cause_announce_saving(&s->cause);
        break;
    case DO_TELL_OUTAGE:
        tell_outage(s, action->count, action->flag);
        break;
    case DO_LOOK_FOR_WORK:
        monitor_look_for_work(&s->monitor, action->flag);
        break;
    case DO_TELL_HANG:
        monitor_tell_hang(&s->monitor, action->count, action->flag);
        break;
    case DO_FLUSH:
        flush_begin(&s->flush, !s->rollback.is_due);
        break;
    case DO_CLAIM:
        claim(s, action->flag);
        break;
    case DO_START:
        start(s, action->flag);
        break;
    case DO_START_STANDBY:
        start_standby(s);
        break;
    case DO_KILL_STANDBY:
        mpirun_abandon(&s->standby);
        break;
    case DO_ASK_STOP:
        requests_ask_stop(&s->task);
        break;
    case DO_ASK_YIELD:
        requests_ask_yield(&s->requests, action->flag);
        break;
    case DO_WITHDRAW_YIELD:
        withdraw_yield(s);
        break;
    case DO_TELL_YIELDED:
        requests_tell_yielded(&s->requests);
        break;
    case DO_TAKE_STOCK:
        job_step_interrupt(&s->job_step);
        take_stock(s, action->flag);
        break;
    case DO_KILL_MPIRUN:
        kill_mpirun(s);
        break;
    case DO_END:
        end_task(s);
        break;
    }
}
