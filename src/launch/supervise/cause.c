/* cause.c - see cause.h. */
#include "launch/supervise/cause.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/message.h"
#include "base/portable.h"
#include "base/say.h"
#include "launch/follow/event.h"
#include "launch/follow/failure.h"
#include "launch/job_step/step_repeat.h"
#include "store/checkpoint/flush.h"
#include "store/rundir/run_file.h"
#include "store/rundir/script_record.h"

void cause_begin(struct cause *cause)
{
    cause->lost_host[0] = cause->text[0] = cause->task->cut_off[0] = '\0';
    cause->is_bad_input = cause->had_lost_daemon = false;
    cause->has_named_hosts = true;
    cause->script.wish = WISH_NONE;
    cause->diagnosis = (struct diagnosis){.is_taken = false};
    rank_ends_clear(&cause->ends);
}

void cause_note_lost_host(struct cause *cause, const struct place *place, bool was_silent)
{
    char *text = cause->lost_host;
    if (*text)
        return;
    if (was_silent)
        snprintf(text, sizeof cause->lost_host, "host %.80s was silent for %g s", place->host.name,
                 cause->task->settings->detect_s);
    else
        snprintf(text, sizeof cause->lost_host, "the connection to host %.80s broke",
                 place->host.name);
}

static bool has_lost_host(const struct cause *cause)
{
    return mpirun_lost_host(cause->monitor->mpirun) || cause->lost_host[0];
}

void cause_ask_for_memory_kill(struct cause *cause, const char *host)
{
    const struct places *places = cause->task->places;
    const struct place *place = places->is_alone ? places->list : places_find(places, host);
    if (place)
        keepers_tell(&cause->task->keepers, task_host_index(cause->task, place),
                     json_pack("{s:s}", "order", "memory"));
}

void cause_take_memory_kill(struct cause *cause, uint32_t host, int64_t limit_mib)
{
    struct task *task = cause->task;
    snprintf(task->result->memory_kill, sizeof task->result->memory_kill,
             "the kernel has killed a process on host %.63s for lack of memory; the limit there is "
             "%lld MiB",
             task->places->list[host].host.name, (long long)limit_mib);
    task_warn(task, task->result->memory_kill);
    /* The program may need all of that memory, so later copies must take none of it. */
    script_record_note_peak(rundir_path(task->settings->rundir), limit_mib << 20);
    if (getenv("SLURM_JOB_ID") && task_host(task, &task->places->list[host])->is_local)
        task_warn(task, "if that process ran in the job's batch step, Slurm ends the job as "
                        "OUT_OF_MEMORY even if the task completes, and no job with `afterok' "
                        "starts. `onward srun' runs the ranks in a step of their own");
}

/* Once the incarnation has its outcome, the launcher itself kills the ranks. */
void cause_take_rank_end(struct cause *cause, const json_t *call)
{
    if (cause->task->supervisor.run.outcome != OUTCOME_NONE)
        return;
    cause_ask_for_memory_kill(cause, event_text(call, "host"));
    rank_ends_take_call(&cause->ends, call);
    diagnosis_take_call(&cause->diagnosis, call);
}

/* Programs fail too when a host is lost, or when the launcher kills their peer. */
static struct program_failure diagnose(const struct cause *cause, int *errno_value)
{
    *errno_value = 0;
    if (cause->lost_host[0] || cause->had_lost_daemon || cause->ends.kills ||
        cause->script.wish == WISH_END || step_recipe_is_used(cause->job_step))
        return (struct program_failure){.is_known = false};
    return diagnosis_make(&cause->diagnosis, cause->monitor, errno_value);
}

bool cause_sees_outage(const struct cause *cause)
{
    const struct program_failure failure = diagnose(cause, &(int){0});
    return supervisor_sees_outage(&cause->task->supervisor, &failure,
                                  monitor_newest_step(cause->monitor));
}

bool cause_excuses_hosts(const struct cause *cause)
{
    const struct program_failure failure = diagnose(cause, &(int){0});
    return (failure.is_known && diagnosis_is_seconded(&cause->diagnosis, cause->monitor)) ||
           cause_sees_outage(cause) ||
           supervisor_sees_bug(&cause->task->supervisor, &failure,
                               monitor_newest_step(cause->monitor));
}

/* Returns the process whose exit ended the incarnation, or NULL if none is known. After the loss of
 * a host no process is blamed, because its processes died with it. */
static const struct process_exit *find_culprit(const struct cause *cause, enum outcome outcome)
{
    if (outcome == OUTCOME_CUT_OFF && cause->monitor->detector.culprit.ended_s > 0)
        return &cause->monitor->detector.culprit;
    if (outcome == OUTCOME_GONE && !has_lost_host(cause) && !monitor_has_opened(cause->monitor) &&
        !cause->task->settings->plain)
        return exits_first(&cause->monitor->detector.exits);
    return NULL;
}

static void describe_gone(const struct cause *cause, char *text, size_t text_bytes)
{
    char how[160], rank[160] = "";
    const struct process_exit *culprit = find_culprit(cause, OUTCOME_GONE);
    child_describe(&cause->monitor->mpirun->child, how, sizeof how);
    if (mpirun_lost_host(cause->monitor->mpirun))
        snprintf(how, sizeof how, "%.159s",
                 MESSAGE(DAEMON_LOST, "%.100s", mpirun_lost_host(cause->monitor->mpirun))->text);
    if (!has_lost_host(cause))
        ranks_describe(&cause->monitor->plain->ranks, rank, sizeof rank);
    if (*rank)
        snprintf(text, text_bytes, "%s", rank);
    else if (culprit)
        exits_describe(culprit, -1, -1, text, text_bytes);
    else if (cause->task->watch.seen)
        snprintf(text, text_bytes, "%.400s", MESSAGE(MPIRUN_DOWN, "%s", how)->text);
    else
        snprintf(text, text_bytes, "%.400s", MESSAGE(MPIRUN_EARLY_END, "%s", how)->text);
}

static void describe_silence(const struct cause *cause, char *text, size_t text_bytes)
{
    char late[256];
    monitor_describe_late(cause->monitor, late, sizeof late);
    if (cause->task->watch.seen)
        snprintf(text, text_bytes, "%.400s",
                 MESSAGE(CONTROLLER_SILENT, "%g", monitor_silent_limit_s(cause->task))->text);
    else
        snprintf(
            text, text_bytes,
            "the program did not open its task, and made no progress for %.3g s (--start-limit)%s",
            monitor_start_limit_s(cause->monitor), late);
}

static void describe(const struct cause *cause, enum outcome outcome, char *text, size_t text_bytes)
{
    if (cause->yield->is_told || outcome == OUTCOME_OVERDUE)
        snprintf(text, text_bytes, "%s", cause->yield->cause);
    else if (cause->script.wish != WISH_NONE)
        snprintf(text, text_bytes, "%s", cause->script.reason);
    else if (outcome == OUTCOME_NEEDS_MPI)
        snprintf(text, text_bytes, "the program uses MPI itself, so it must run below mpirun");
    else if (outcome == OUTCOME_ENDED)
        snprintf(text, text_bytes, "%s", cause->task->watch.status.text);
    else if (outcome == OUTCOME_HOST_LOST)
        snprintf(text, text_bytes, "%s", cause->lost_host);
    else if (outcome == OUTCOME_CUT_OFF || outcome == OUTCOME_UNSTARTED)
        snprintf(text, text_bytes, "%s", cause->task->cut_off);
    else if (outcome == OUTCOME_SILENT)
        describe_silence(cause, text, text_bytes);
    else
        describe_gone(cause, text, text_bytes);
}

void cause_describe_with_hosts(const struct cause *cause, char *text, size_t text_bytes,
                               json_t *lost)
{
    struct words words = words_start(text, text_bytes);
    words_add(&words, "%s", cause->text);
    for (uint32_t i = 0; i < cause->task->places->count; i++) {
        const struct supervised_host *host = &cause->task->supervisor.hosts[i];
        const struct place *place = &cause->task->places->list[i];
        bool is_unwanted = host->standing != STANDING_LISTED && host->standing != STANDING_UNLISTED;
        if (host->share == 0 || supervisor_host_answers(host) || is_unwanted)
            continue;
        json_array_append_new(lost, json_string(place->host.name));
        words_add(&words, "; %s", place->reason);
    }
}

/* The ranks that lose their peer with a host fail too, so a lost host comes first. */
bool cause_tell_failure(const struct cause *cause, char *text, size_t text_bytes)
{
    char whole[CAUSE_BYTES];
    json_t *lost = json_array();
    cause_describe_with_hosts(cause, whole, sizeof whole, lost);
    bool is_named = json_array_size(lost) > 0;
    if (is_named)
        rank_ends_describe_hosts(cause->task, lost, whole, sizeof whole);
    else if (!has_lost_host(cause) && !cause->yield->is_told && cause->script.wish == WISH_NONE)
        is_named = rank_ends_describe(&cause->ends, whole, sizeof whole);
    json_decref(lost);
    snprintf(text, text_bytes, "%.*s", (int)text_bytes - 1, whole);
    run_file_mend_text(text);
    return is_named;
}

void cause_describe_outage(const struct cause *cause, char *text, size_t text_bytes)
{
    if (!rank_ends_describe(&cause->ends, text, text_bytes))
        snprintf(text, text_bytes, "the program fails as it starts");
    else if (!cause->task->settings->has_fixed_ranks)
        snprintf(text, text_bytes, "the program fails");
    struct words words = {text, strlen(text), text_bytes};
    if (cause->errno_value)
        words_add(&words, " (%s)", strerror(cause->errno_value));
}

void cause_name_duration(double seconds, char *text, size_t text_bytes)
{
    snprintf(text, text_bytes, seconds < 119.5 ? "%.0f s" : "%.0f minutes",
             seconds < 119.5 ? seconds : seconds / 60);
}

/* A code with a recipe has members, but they hold nothing of it. */
static bool is_flushable(const struct cause *cause)
{
    const struct job_step *step = cause->job_step;
    return !cause->task->settings->plain &&
           (!step->settings || step->record.layout.rank_count > 0) &&
           flush_is_described(rundir_path(cause->task->settings->rundir));
}

/* Processes that fail by themselves in the first start will fail again, unless a host may be the
 * cause. */
static bool may_be_accident(const struct cause *cause, enum outcome outcome,
                            const struct process_exit *culprit)
{
    return !cause->task->places->is_alone || has_lost_host(cause) ||
           cause->monitor->mpirun->was_killed ||
           (!culprit && mpirun_exited_with(cause->monitor->mpirun, 128 + SIGKILL)) ||
           WIFSIGNALED(cause->monitor->mpirun->child.status) ||
           (culprit && (culprit->notice.signal || outcome == OUTCOME_CUT_OFF));
}

/* A job step may outlive its members, so only its next start decides. */
static bool must_run_once(const struct cause *cause)
{
    return cause->task->settings->saves_ranks && !cause->job_step->settings &&
           cause->script.wish == WISH_NONE && step_repeat_is_refused(cause->job_step);
}

struct aftermath cause_weigh(struct cause *cause)
{
    struct task *task = cause->task;
    char text[CAUSE_BYTES];
    enum outcome outcome = task->supervisor.run.outcome;
    const struct process_exit *culprit = find_culprit(cause, outcome);
    const struct run_status *status = &task->watch.status;
    int64_t newest = monitor_newest_step(cause->monitor);
    int64_t step = newest > status->checkpoint_step ? newest : status->checkpoint_step;
    if (task->settings->plain)
        step = plain_account(cause->monitor->plain, cause->monitor->timing.down_s,
                             has_lost_host(cause));
    /* A rank that has died first, or a lost host, may have caused what the scripts saw. */
    if (!culprit || culprit->notice.request != NOTICE_REPEAT || cause->lost_host[0])
        cause->script.wish = WISH_NONE;
    describe(cause, outcome, cause->text, sizeof cause->text);
    if (cause->job_step->wish == JOB_STEP_TIMED_OUT ||
        (outcome == OUTCOME_CUT_OFF && !cause->lost_host[0] &&
         cause->job_step->wish != JOB_STEP_NO_WISH)) {
        snprintf(cause->text, sizeof cause->text, "%s", task->cut_off);
        cause->script.wish = cause->job_step->wish == JOB_STEP_RESEAT ? WISH_RESTART : WISH_END;
        snprintf(cause->script.reason, sizeof cause->script.reason, "%s", task->cut_off);
    }
    cause->is_bad_input = !monitor_has_opened(cause->monitor) &&
                          (mpirun_exited_with(cause->monitor->mpirun, EXIT_USAGE) ||
                           (culprit && culprit->notice.exit_status == EXIT_USAGE));
    if (cause->monitor->timing.has_epoch || newest > task->starts.last_step)
        task->starts.last_step = newest;
    if (newest > task->starts.best_step)
        task->starts.best_step = newest;
    if (status->checkpoint_step > task->starts.best_checkpoint)
        task->starts.best_checkpoint = status->checkpoint_step;
    bool has_aborted = culprit && culprit->notice.request == NOTICE_ABORT &&
                       !cause->had_lost_daemon && !cause->lost_host[0];
    struct aftermath aftermath = {
        .is_complete = task->watch.complete,
        .is_poisoned = *cause->monitor->losses.poison != '\0',
        .is_unrecorded = monitor_find_unrecorded_end(cause->monitor, text, sizeof text) >= 0,
        .is_bad_input = cause->is_bad_input || cause->monitor->plain->is_final ||
                        cause->script.wish == WISH_END || must_run_once(cause),
        .is_aborted = has_aborted,
        .is_flushable = is_flushable(cause),
        .failure = diagnose(cause, &cause->errno_value),
        .is_wanted = cause->script.wish == WISH_RESTART,
        .were_stuck = cause->monitor->detector.is_stuck,
        .has_crashes = cause->monitor->losses.crashes > 0,
        .is_stateless = !task->supervisor.policy.is_resident && !status->interval.reason[0],
        .may_be_accident = may_be_accident(cause, outcome, culprit),
        .step = task->watch.seen ? step : -1,
        .checkpoint_step = status->checkpoint_step,
        .ran_s = cause->monitor->timing.seen_s > 0
                     ? cause->monitor->timing.down_s - cause->monitor->timing.seen_s
                     : 0};
    if (task->settings->plain && !cause->monitor->plain->has_earned)
        aftermath.ran_s = 0;
    if (step_recipe_is_used(cause->job_step))
        aftermath.step = step_recipe_progress(cause->job_step);
    if (culprit && culprit->notice.request != NOTICE_REPEAT)
        aftermath.culprit = (struct culprit){true, culprit->notice.rank,
                                             culprit->notice.exit_status, culprit->notice.signal};
    if (cause->monitor->losses.exits.is_poison)
        aftermath.culprit.exit_status = cause->monitor->losses.exits.status;
    return aftermath;
}

/* A kill, a hang or a restart of onward's own says nothing of what a node has. */
bool cause_blame_spare(struct cause *cause, struct aftermath *aftermath)
{
    struct job_step *step = cause->job_step;
    const json_t *end = json_array_get(cause->ends.told, 0);
    const char *how = event_text(end, "how");
    if (!*how && step->exit_status != 0 && step->exit_status != 128 + SIGKILL &&
        step->exit_status != 128 + SIGTERM)
        how = cause->task->cut_off;
    bool is_own_restart = aftermath->is_wanted && event_message(end) != MESSAGE_END_RAISED;
    if (!step->settings || !*how || is_own_restart || cause->task->supervisor.stop.is_asked ||
        failure_is_kill(end) || cause->ends.kills || cause->lost_host[0] ||
        cause->had_lost_daemon || step->wish == JOB_STEP_TIMED_OUT ||
        !step_nodes_doubt_spare(step, how, aftermath->step,
                                aftermath->is_bad_input || aftermath->is_aborted))
        return false;
    cause->script.wish = WISH_NONE;
    cause->monitor->losses.poison[0] = '\0';
    aftermath->is_poisoned = false;
    aftermath->is_wanted = true;
    return true;
}

/* ---- the end of the task ---- */

enum { REASONS_BYTES = 400 };

static void end_result(struct task *task, int exit_code, const char *state, const char *text)
{
    struct supervise_result *result = task->result;
    result->exit_code = exit_code;
    result->program_status = 0;
    snprintf(result->state, sizeof result->state, "%s", state);
    snprintf(result->text, sizeof result->text, "%.*s", (int)sizeof result->text - 1, text);
    run_file_mend_text(result->text);
    result->told[0] = '\0';
}

/* Words the result again for a user with fixed ranks: the failure, and what follows from it. If no
 * rank or host is at fault, only the logs can tell more. */
static void tell_end(struct cause *cause, const char *consequence)
{
    char failure[FAILURE_BYTES];
    struct task *task = cause->task;
    if (!task->settings->has_fixed_ranks)
        return;
    struct words words = words_start(task->result->told, sizeof task->result->told);
    bool is_named = cause_tell_failure(cause, failure, sizeof failure);
    words_add(&words, "%s; %s", failure, consequence);
    if (!is_named && !task->settings->job_step)
        words_add(&words, "; see %s/logs", rundir_path(task->settings->rundir));
    run_file_mend_text(task->result->told);
}

/* Records the end of a task whose controller did not record it. */
static void record_end(struct cause *cause)
{
    struct task *task = cause->task;
    struct run_status status = task->watch.status;
    const struct supervise_result *result = task->result;
    if (!task->watch.seen && rundir_read_status(task->settings->rundir, &status, NULL) != ONWARD_OK)
        status = task->watch.status; /* No earlier start left a status. */
    snprintf(status.state, sizeof status.state, "%s", result->state);
    snprintf(status.text, sizeof status.text, "%.255s", result->text);
    snprintf(status.told, sizeof status.told, "%.255s", result->told);
    status.exit_code = result->exit_code;
    status.incarnation = task->incarnation;
    if (!task->watch.seen && task->starts.best_step > status.step)
        status.step = task->starts.best_step;
    if (task->watch.seen && monitor_newest_step(cause->monitor) > status.step)
        status.step = monitor_newest_step(cause->monitor);
    if (!task->watch.seen && task->starts.best_checkpoint > status.checkpoint_step)
        status.checkpoint_step = task->starts.best_checkpoint;
    if (task->starts.last_step > status.step && status.epoch == 0) /* This start had no lineup. */
        status.step = task->starts.last_step;
    if (rundir_check_fence(task->settings->rundir, NULL) == ONWARD_ERR_FENCED)
        return; /* The status and the log belong to another launcher. */
    struct run_told told;
    if (rundir_read_told(task->settings->rundir, &told, NULL) == ONWARD_OK)
        status.losses = told.lost_ever;
    free(told.losses);
    json_t *extra = json_pack("{s:s}", "text", result->text);
    rundir_write_status(task->settings->rundir, &status, NULL);
    rundir_event(task->settings->rundir, result->state, status.epoch, status.step, extra, NULL);
    json_decref(extra);
    task->watch.status = status;
}

static void fail(struct cause *cause, const char *what, const char *why)
{
    struct task *task = cause->task;
    char text[2 * PATH_MAX];
    const char *last = mpirun_last_line(cause->monitor->mpirun);
    if (!*last && cause->monitor->plain->ranks.begun == 0) /* mpirun may have refused an option. */
        last = cause->monitor->mpirun->error_output.help;
    snprintf(text, sizeof text, "%s: %s; see %s%s%s", what, why, cause->monitor->mpirun->log,
             *last ? ", which ends with: " : "", last);
    end_result(task, cause->is_bad_input ? EXIT_USAGE : 1, "failed", text);
    tell_end(cause, why);
    task->result->program_status = task->settings->plain
                                       ? cause->monitor->plain->status
                                       : task->supervisor.run.aftermath.culprit.exit_status;
    /* srun would have had the rank's status. A member ends as its rank has, but mpirun may report
     * the abort of another member instead. */
    const struct child *mpirun = &cause->monitor->mpirun->child;
    if (task->settings->job_step && !task->result->program_status)
        task->result->program_status = cause->diagnosis.exit_status;
    if (task->settings->job_step && !task->result->program_status && WIFEXITED(mpirun->status))
        task->result->program_status = WEXITSTATUS(mpirun->status);
}

static void end_killed(struct task *task)
{
    char text[128] = "killed, since it did not stop as asked; it can be resumed";
    int signal = task->result->signal;
    if (signal)
        snprintf(text, sizeof text, "killed after SIG%s, before it had stopped by itself",
                 portable_signal_name(signal));
    end_result(task, signal ? 128 + signal : EXIT_RESUMABLE, "stopped", text);
}

static void end_stuck(struct cause *cause)
{
    const struct budget *budget = &cause->task->supervisor.budget;
    char losses[256], why[512];
    losses_describe(&cause->monitor->losses, cause->task->settings->rundir, budget->best_step,
                    losses, sizeof losses);
    if (cause->task->settings->plain || step_recipe_is_used(cause->job_step))
        snprintf(why, sizeof why, "no new restart file was written in %d %ss", budget->stuck,
                 message_text(MESSAGE_START_NOUN));
    else
        snprintf(why, sizeof why, "no step was completed after step %lld in %d %ss%s%s",
                 (long long)budget->best_step, budget->stuck, message_text(MESSAGE_START_NOUN),
                 *losses ? ", " : "", losses);
    fail(cause, cause->text, why);
    snprintf(why, sizeof why, "no step was completed after step %lld in %d starts",
             (long long)budget->best_step, budget->stuck);
    tell_end(cause, why);
}

static void end_too_few(struct cause *cause)
{
    struct task *task = cause->task;
    char why[CAUSE_BYTES] = "", text[CAUSE_BYTES + 128];
    uint32_t members = supervisor_fitting_members(&task->supervisor);
    if (task->supervisor.starts > 0)
        cause_describe_with_hosts(cause, why, sizeof why, NULL);
    else if (!cause->has_named_hosts)
        places_reasons(task->places, why, REASONS_BYTES);
    snprintf(text, sizeof text, "%.120s%s%s",
             MESSAGE(FEW_FIT, "%u %s %u", members, members == 1 ? "" : "s",
                     task->supervisor.policy.min_workers)
                 ->text,
             *why ? "; " : "", why);
    end_result(task, EXIT_TOO_FEW, "failed", text);
    if (task->supervisor.starts > 0)
        tell_end(cause, "too few hosts are left for the ranks");
}

/* Refuses the first start, with all reasons in one line. */
static void refuse_start(struct task *task)
{
    char reasons[REASONS_BYTES];
    uint32_t members = supervisor_fitting_members(&task->supervisor), usable = 0;
    for (uint32_t i = 0; i < task->places->count; i++)
        usable += !task->places->list[i].reason[0];
    places_reasons(task->places, reasons, sizeof reasons);
    error_set(&task->error, ONWARD_ERR_INPUT, "%.120s: %s%s%u of %u hosts can be used, %s",
              task->settings->hosts_where, reasons, *reasons ? "; " : "", usable,
              task->places->count,
              MESSAGE(ROOM_FOR_FEW, "%u %s %u", members, members == 1 ? "" : "s",
                      task->supervisor.policy.min_workers)
                  ->text);
}

/* Ends the task with the controller's reason, and adds any repeated losses at the last step. */
static void end_as_reported(struct cause *cause)
{
    struct task *task = cause->task;
    const struct run_status *status = &task->watch.status;
    char losses[256] = "", text[640];
    if (cause->yield->is_told) /* A real stop came after the task had yielded. */
        rundir_write_status(task->settings->rundir, status, NULL);
    if (status->exit_code != EXIT_RESUMABLE && cause->monitor->losses.count >= BUDGET_STUCK_LIMIT)
        losses_describe(&cause->monitor->losses, task->settings->rundir, status->step, losses,
                        sizeof losses);
    snprintf(text, sizeof text, "%s%s%s", status->text, *losses ? ": " : "", losses);
    end_result(task, (int)status->exit_code,
               status->exit_code == EXIT_RESUMABLE ? "stopped" : "failed", text);
}

static void end_unrecorded(struct cause *cause)
{
    char text[CAUSE_BYTES];
    int exit_code = monitor_find_unrecorded_end(cause->monitor, text, sizeof text);
    cause->task->watch.status.step = monitor_newest_step(cause->monitor);
    end_result(cause->task, exit_code, exit_code == EXIT_RESUMABLE ? "stopped" : "failed", text);
}

static void end_stopped(struct cause *cause, enum task_ending ending)
{
    char text[CAUSE_BYTES + ERROR_TEXT_BYTES];
    struct words words = words_start(text, sizeof text);
    const struct task *task = cause->task;
    bool is_saved =
        task->starts.best_checkpoint >= task->starts.last_step && task->starts.best_checkpoint > 0;
    bool is_unsaved = ending == ENDING_STOPPED_ABRUPTLY && !is_saved;
    if (ending == ENDING_STOPPED_ABRUPTLY && is_saved)
        words_add(&words, "stopped as asked; it can be resumed");
    else if (ending == ENDING_STOPPED_EARLY)
        words_add(&words, "stopped as asked before the program had opened it; it can be resumed");
    else if (ending == ENDING_STOPPED_WAITING)
        words_add(&words, "stopped as asked while it waited for hosts; it can be resumed");
    else if (ending == ENDING_STOPPED_ABRUPTLY)
        words_add(
            &words,
            "stopped as asked, without a checkpoint of the newest step: %s; it can be resumed",
            cause->text);
    else
        words_add(&words, "%s; it is not started again, %s", cause->text, cause->disk_error.text);
    end_result(cause->task, EXIT_RESUMABLE, "stopped", text);
    cause->task->result->has_outage = ending == ENDING_NO_ROOM;
    if (is_unsaved)
        tell_end(cause, "stopped as asked, without a checkpoint of the newest step; it can be "
                        "resumed");
    if (ending == ENDING_NO_ROOM) {
        snprintf(text, sizeof text, "it is not started again, %s", cause->disk_error.text);
        tell_end(cause, text);
    }
}

/* If the members have ended the incarnation, their text does not say how the workers died. */
static void fail_with_losses(struct cause *cause, const char *why)
{
    char losses[256] = "", what[CAUSE_BYTES + sizeof losses + 2];
    const struct task *task = cause->task;
    if (task->supervisor.run.outcome == OUTCOME_ENDED)
        losses_describe(&cause->monitor->losses, task->settings->rundir, task->watch.status.step,
                        losses, sizeof losses);
    snprintf(what, sizeof what, "%s%s%s", cause->text, *losses ? ": " : "", losses);
    fail(cause, what, why);
}

static void end_outage(struct cause *cause)
{
    char failure[FAILURE_BYTES], duration[32], why[96];
    struct task *task = cause->task;
    const struct supervisor *supervisor = &task->supervisor;
    cause_describe_outage(cause, failure, sizeof failure);
    cause_name_duration(supervisor->now_s - supervisor->outage.until_s +
                            supervisor->policy.outage_s,
                        duration, sizeof duration);
    snprintf(why, sizeof why, "the outage has lasted for %s (--wait)", duration);
    fail(cause, failure, why);
    if (task->settings->has_fixed_ranks)
        snprintf(task->result->told, sizeof task->result->told, "%.400s; %s", failure, why);
    task->result->has_outage = true;
}

/* After a failure of the program the task is not complete, so a resume runs its end again. */
static void end_complete(struct cause *cause)
{
    struct error error;
    struct task *task = cause->task;
    struct program_end *end = &cause->program_end;
    bool is_stop = end->failure.is_cut && task->supervisor.stop.is_asked;
    if (program_end_record(end, &error) != ONWARD_OK)
        task_warn(task, error.text);
    if (!*end->failure.text)
        end_result(task, 0, "complete", "");
    else
        end_result(task, is_stop ? EXIT_RESUMABLE : 1, is_stop ? "stopped" : "failed",
                   end->failure.text);
    task->result->program_status = end->failure.exit_status;
}

static void end_hopeless(struct cause *cause)
{
    if (cause->script.wish == WISH_END) {
        end_result(cause->task, 1, "failed", cause->text);
    } else if (cause->monitor->plain->lacks_restart_file) {
        fail(cause, cause->text,
             "it is not started again on top of its outputs, unless --restart-file names the "
             "files from which it goes on");
    } else if (must_run_once(cause)) {
        fail(cause, cause->text, STEP_REPEAT_REFUSAL);
        tell_end(cause, STEP_REPEAT_REFUSAL);
    } else {
        fail(cause, cause->text, "it is not started again");
    }
}

static void conclude(struct cause *cause, enum task_ending ending)
{
    struct task *task = cause->task;
    switch (ending) {
    case ENDING_NONE:
    case ENDING_COMPLETE:
        end_complete(cause);
        break;
    case ENDING_AS_REPORTED:
        end_as_reported(cause);
        break;
    case ENDING_UNRECORDED:
        end_unrecorded(cause);
        break;
    case ENDING_STOPPED_EARLY:
    case ENDING_STOPPED_WAITING:
    case ENDING_STOPPED_ABRUPTLY:
    case ENDING_NO_ROOM:
        end_stopped(cause, ending);
        break;
    case ENDING_KILLED:
        end_killed(task);
        break;
    case ENDING_TOO_FEW:
        end_too_few(cause);
        break;
    case ENDING_REFUSED:
        refuse_start(task);
        break;
    case ENDING_POISON:
        fail(cause, cause->monitor->losses.poison, "it is not started again");
        tell_end(cause, "the same step has failed in three starts, so it is not started again");
        break;
    case ENDING_HOPELESS:
        end_hopeless(cause);
        break;
    case ENDING_REPEATED:
        fail_with_losses(cause, "it did so in the start before, too, and is not started again");
        break;
    case ENDING_STUCK:
        end_stuck(cause);
        break;
    case ENDING_NO_BUDGET:
        fail_with_losses(cause, "no restart is left (--max-restarts)");
        break;
    case ENDING_OUTAGE:
        end_outage(cause);
        break;
    case ENDING_ERROR:
        if (task->supervisor.starts > 0) /* A refused start leaves no trace. */
            end_result(task, onward_exit_code(task->error.code), "failed", task->error.text);
        break;
    }
}

void cause_announce_saving(struct cause *cause)
{
    task_show(cause->task, MESSAGE_SAVING_START, message_text(MESSAGE_SAVING_START));
    if (cause->task->supervisor.stop.ending != ENDING_NONE)
        conclude(cause, cause->task->supervisor.stop.ending);
}

/* A stop, lost hosts, another launcher and a command that must not run again say nothing against
 * the site. */
static void name_obstacle(const struct cause *cause)
{
    struct task *task = cause->task;
    struct supervise_result *result = task->result;
    struct words words = words_start(result->obstacle, sizeof result->obstacle);
    const struct mpirun *mpirun = cause->monitor->mpirun;
    const char *last =
        *mpirun_last_line(mpirun) ? mpirun_last_line(mpirun) : mpirun->error_output.help;
    if (task->supervisor.stop.is_asked || task->error.code == ONWARD_ERR_FENCED ||
        !strcmp(result->state, "stopped") || result->cannot_go_on ||
        (result->exit_code == EXIT_TOO_FEW && task->supervisor.starts > 0))
        return;
    if (task->supervisor.ending == ENDING_REFUSED || task->supervisor.ending == ENDING_TOO_FEW)
        places_reasons(task->places, result->obstacle, sizeof result->obstacle);
    else if (task->error.code != ONWARD_OK)
        words_add(&words, "%s", task->error.text);
    else
        words_add(&words, "onward's own processes do not start: %s%s%s", cause->text,
                  *last ? ": " : "", last);
}

void cause_end_task(struct cause *cause)
{
    enum task_ending ending = cause->task->supervisor.ending;
    bool is_worded = ending == cause->task->supervisor.stop.ending;
    bool is_the_controllers = (ending == ENDING_COMPLETE && !*cause->program_end.failure.text) ||
                              ending == ENDING_AS_REPORTED || ending == ENDING_UNRECORDED;
    if (!is_worded)
        conclude(cause, ending);
    if (*cause->task->result->state && (is_worded || !is_the_controllers))
        record_end(cause);
    if (cause->job_step->is_held)
        name_obstacle(cause);
}
