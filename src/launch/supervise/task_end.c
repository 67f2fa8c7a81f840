/* task_end.c - see task_end.h. */
#include "launch/supervise/task_end.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/portable.h"
#include "base/say.h"
#include "launch/supervise/supervision.h"
#include "store/rundir/run_file.h"

enum { REASONS_BYTES = 400 };

static void end_result(struct supervision *s, int exit_code, const char *state, const char *text)
{
    struct supervise_result *result = s->result;
    result->exit_code = exit_code;
    result->program_status = 0;
    snprintf(result->state, sizeof result->state, "%s", state);
    snprintf(result->text, sizeof result->text, "%.*s", (int)sizeof result->text - 1, text);
    run_file_mend_text(result->text);
}

/* Records the end of a task whose controller did not record it. */
static void record_end(struct supervision *s)
{
    struct run_status status = s->watch.status;
    const struct supervise_result *result = s->result;
    if (!s->watch.seen && rundir_read_status(s->settings->rundir, &status, NULL) != ONWARD_OK)
        status = s->watch.status; /* No earlier start left a status. */
    snprintf(status.state, sizeof status.state, "%s", result->state);
    snprintf(status.text, sizeof status.text, "%.255s", result->text);
    status.exit_code = result->exit_code;
    status.incarnation = s->incarnation;
    if (!s->watch.seen && s->starts.best_step > status.step)
        status.step = s->starts.best_step;
    if (s->watch.seen && cause_newest_step(s) > status.step)
        status.step = cause_newest_step(s);
    if (!s->watch.seen && s->starts.best_checkpoint > status.checkpoint_step)
        status.checkpoint_step = s->starts.best_checkpoint;
    if (rundir_check_fence(s->settings->rundir, NULL) == ONWARD_ERR_FENCED)
        return; /* The status and the log belong to another launcher. */
    struct run_told told;
    if (rundir_read_told(s->settings->rundir, &told, NULL) == ONWARD_OK)
        status.losses = told.lost_ever;
    free(told.losses);
    json_t *extra = json_pack("{s:s}", "text", result->text);
    rundir_write_status(s->settings->rundir, &status, NULL);
    rundir_event(s->settings->rundir, result->state, status.epoch, status.step, extra, NULL);
    json_decref(extra);
    s->watch.status = status;
}

static void fail(struct supervision *s, const char *cause, const char *why)
{
    char text[2 * PATH_MAX];
    const char *last = mpirun_last_line(&s->mpirun);
    if (!*last && s->plain.ranks.begun == 0) /* mpirun may have refused an option. */
        last = s->mpirun.error_output.help;
    snprintf(text, sizeof text, "%s: %s; see %s%s%s", cause, why, s->mpirun.log,
             *last ? ", which ends with: " : "", last);
    end_result(s, s->cause.is_bad_input ? EXIT_USAGE : 1, "failed", text);
    s->result->program_status =
        s->plain.settings ? s->plain.status : s->supervisor.run.aftermath.culprit.exit_status;
}

static void end_killed(struct supervision *s)
{
    char text[128] = "killed, since it did not stop as asked; it can be resumed";
    int signal = s->signals.number;
    if (signal)
        snprintf(text, sizeof text, "killed after SIG%s, before it had stopped by itself",
                 portable_signal_name(signal));
    end_result(s, signal ? 128 + signal : EXIT_RESUMABLE, "stopped", text);
}

static void end_stuck(struct supervision *s)
{
    const struct budget *budget = &s->supervisor.budget;
    char losses[256], why[512];
    losses_describe(&s->losses, s->settings->rundir, budget->best_step, losses, sizeof losses);
    if (s->plain.settings)
        snprintf(why, sizeof why, "no new restart file was written in %d incarnations",
                 budget->stuck);
    else
        snprintf(why, sizeof why, "no step was completed after step %lld in %d incarnations%s%s",
                 (long long)budget->best_step, budget->stuck, *losses ? ", " : "", losses);
    fail(s, s->cause.text, why);
}

static void end_too_few(struct supervision *s)
{
    char cause[CAUSE_BYTES] = "", text[CAUSE_BYTES + 128];
    uint32_t members = supervisor_fitting_members(&s->supervisor);
    if (s->supervisor.starts > 0)
        cause_describe_with_hosts(s, cause, sizeof cause, NULL);
    else if (!s->cause.has_named_hosts)
        places_reasons(s->places, cause, REASONS_BYTES);
    snprintf(text, sizeof text,
             "only %u worker%s fit on the hosts that answer, expected at least %u%s%s", members,
             members == 1 ? "" : "s", s->supervisor.policy.min_workers, *cause ? "; " : "", cause);
    end_result(s, EXIT_TOO_FEW, "failed", text);
}

/* Refuses the first start, with all reasons in one line. */
static void refuse_start(struct supervision *s)
{
    char reasons[REASONS_BYTES];
    uint32_t members = supervisor_fitting_members(&s->supervisor), usable = 0;
    for (uint32_t i = 0; i < s->places->count; i++)
        usable += !s->places->list[i].reason[0];
    places_reasons(s->places, reasons, sizeof reasons);
    error_set(
        &s->error, ONWARD_ERR_INPUT,
        "%.120s: %s%s%u of %u hosts can be used, with room for %u worker%s: expected room for "
        "at least %u (--min)",
        s->settings->hosts_where, reasons, *reasons ? "; " : "", usable, s->places->count, members,
        members == 1 ? "" : "s", s->supervisor.policy.min_workers);
}

/* Ends the task with the controller's reason, and adds any repeated losses at the last step. */
static void end_as_reported(struct supervision *s)
{
    const struct run_status *status = &s->watch.status;
    char losses[256] = "", text[640];
    if (s->requests.yield.is_told) /* A real stop came after the task had yielded. */
        rundir_write_status(s->settings->rundir, status, NULL);
    if (status->exit_code != EXIT_RESUMABLE && s->losses.count >= BUDGET_STUCK_LIMIT)
        losses_describe(&s->losses, s->settings->rundir, status->step, losses, sizeof losses);
    snprintf(text, sizeof text, "%s%s%s", status->text, *losses ? ": " : "", losses);
    end_result(s, (int)status->exit_code,
               status->exit_code == EXIT_RESUMABLE ? "stopped" : "failed", text);
}

static void end_unrecorded(struct supervision *s)
{
    char text[CAUSE_BYTES];
    int exit_code = disk_full_find_end(s, text, sizeof text);
    s->watch.status.step = cause_newest_step(s);
    end_result(s, exit_code, exit_code == EXIT_RESUMABLE ? "stopped" : "failed", text);
}

static void end_stopped(struct supervision *s, enum task_ending ending)
{
    char text[CAUSE_BYTES + ERROR_TEXT_BYTES];
    struct words words = words_start(text, sizeof text);
    if (ending == ENDING_STOPPED_EARLY)
        words_add(&words, "stopped as asked before the program had opened it; it can be resumed");
    else if (ending == ENDING_STOPPED_WAITING)
        words_add(&words, "stopped as asked while it waited for hosts; it can be resumed");
    else if (ending == ENDING_STOPPED_UNSAVED)
        words_add(
            &words,
            "stopped as asked, without a checkpoint of the newest step: %s; it can be resumed",
            s->cause.text);
    else
        words_add(&words, "%s; it is not started again, %s", s->cause.text,
                  s->starts.disk_error.text);
    end_result(s, EXIT_RESUMABLE, "stopped", text);
}

static void conclude(struct supervision *s, enum task_ending ending)
{
    switch (ending) {
    case ENDING_NONE:
    case ENDING_COMPLETE:
        end_result(s, 0, "complete", "");
        break;
    case ENDING_AS_REPORTED:
        end_as_reported(s);
        break;
    case ENDING_UNRECORDED:
        end_unrecorded(s);
        break;
    case ENDING_STOPPED_EARLY:
    case ENDING_STOPPED_WAITING:
    case ENDING_STOPPED_UNSAVED:
    case ENDING_NO_ROOM:
        end_stopped(s, ending);
        break;
    case ENDING_KILLED:
        end_killed(s);
        break;
    case ENDING_TOO_FEW:
        end_too_few(s);
        break;
    case ENDING_REFUSED:
        refuse_start(s);
        break;
    case ENDING_POISON:
        fail(s, s->losses.poison, "it is not started again");
        break;
    case ENDING_HOPELESS:
        fail(s, s->cause.text, "it is not started again");
        break;
    case ENDING_REPEATED:
        fail(s, s->cause.text, "it did so in the start before, too, and is not started again");
        break;
    case ENDING_STUCK:
        end_stuck(s);
        break;
    case ENDING_NO_BUDGET:
        fail(s, s->cause.text, "no restart is left (--max-restarts)");
        break;
    case ENDING_ERROR:
        if (s->supervisor.starts > 0) /* A refused start leaves no trace. */
            end_result(s, onward_exit_code(s->error.code), "failed", s->error.text);
        break;
    }
}

void task_end_announce(struct supervision *s)
{
    supervise_say(
        s, "the task cannot go on: mpirun starts once more, so that its programs save their step");
    if (s->supervisor.stop.ending != ENDING_NONE)
        conclude(s, s->supervisor.stop.ending);
}

/* The copies of the state are needed for a resume, unless a checkpoint has the newest step. Members
 * that stop remove their own, unless they yield or MPI has no fault tolerance. If another launcher
 * has taken the task over, its incarnations are left alone. */
void task_end(struct supervision *s)
{
    const struct run_status *status = &s->watch.status;
    bool has_copies = s->supervisor.changeover.is_asked || s->settings->allotment->command.restarts;
    bool has_saved_all = has_copies && status->exit_code == EXIT_RESUMABLE &&
                         status->checkpoint_step >= status->step;
    bool is_ours = rundir_check_fence(s->settings->rundir, NULL) == ONWARD_OK;
    s->parting.before = is_ours ? 0 : s->incarnation + 1;
    s->parting.removes_copies = is_ours && (s->watch.complete || has_saved_all);
    enum task_ending ending = s->supervisor.ending;
    bool is_worded = ending == s->supervisor.stop.ending;
    bool is_the_controllers =
        ending == ENDING_COMPLETE || ending == ENDING_AS_REPORTED || ending == ENDING_UNRECORDED;
    if (!is_worded)
        conclude(s, ending);
    if (*s->result->state && (is_worded || !is_the_controllers))
        record_end(s);
}
