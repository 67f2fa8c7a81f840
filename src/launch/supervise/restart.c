/* restart.c - ends the task or prepares its next incarnation.
 *
 * After mpirun goes down, the launcher probes all hosts in parallel and kills the task's leftovers
 * there. The next incarnation uses the hosts that answer. budget.h limits the number of restarts.
 * Several incarnations without progress end the task, with an error that names the step and the
 * workers lost at it. */
#include "launch/supervise/restart.h"

#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/portable.h"
#include "base/say.h"
#include "host/segments.h"
#include "launch/supervise/early.h"
#include "launch/supervise/joins.h"
#include "launch/supervise/lost_hosts.h"
#include "launch/supervise/notify.h"
#include "launch/supervise/rehearsal.h"
#include "launch/supervise/supervise_internal.h"

enum { CAUSE_BYTES = 1024, REASONS_BYTES = 400 };

static const double first_answer_factor = 3;

static void end_result(struct supervisor *s, int exit_code, const char *state, const char *text)
{
    struct supervise_result *result = s->result;
    result->exit_code = exit_code;
    snprintf(result->state, sizeof result->state, "%s", state);
    snprintf(result->text, sizeof result->text, "%.*s", (int)sizeof result->text - 1, text);
}

/* Records the end of a task whose controller did not record it. */
static void record_end(struct supervisor *s)
{
    struct run_status status = s->watch.status;
    const struct supervise_result *result = s->result;
    if (!s->watch.seen && rundir_read_status(s->settings->rundir, &status, NULL) != ONWARD_OK)
        status = s->watch.status; /* No earlier start left a status. */
    snprintf(status.state, sizeof status.state, "%s", result->state);
    snprintf(status.text, sizeof status.text, "%.255s", result->text);
    status.exit_code = result->exit_code;
    status.incarnation = s->incarnation;
    if (!s->watch.seen && s->restart.best_step > status.step)
        status.step = s->restart.best_step;
    if (s->watch.seen && cause_newest_step(s) > status.step)
        status.step = cause_newest_step(s);
    if (!s->watch.seen && s->restart.best_checkpoint > status.checkpoint_step)
        status.checkpoint_step = s->restart.best_checkpoint;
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

bool restart_is_poisoned(const struct supervisor *s)
{
    return *s->losses.poison != '\0';
}

int64_t restart_reached_step(const struct supervisor *s)
{
    int64_t step = cause_newest_step(s);
    return step > s->restart.best_step ? step : s->restart.best_step;
}

static void fail(struct supervisor *s, enum outcome outcome, const char *cause, const char *why)
{
    char text[2 * PATH_MAX];
    const char *last = mpirun_last_line(&s->mpirun);
    snprintf(text, sizeof text, "%s: %s; see %s%s%s", cause, why, s->mpirun.log,
             *last ? ", which ends with: " : "", last);
    end_result(s, cause_is_bad_input(s, outcome) ? EXIT_USAGE : 1, "failed", text);
    record_end(s);
}

void restart_fail(struct supervisor *s, const struct error *error)
{
    end_result(s, onward_exit_code(error->code), "failed", error->text);
    record_end(s);
}

static void end_by_signal(struct supervisor *s)
{
    char text[128];
    if (stopping_is_early(s)) {
        end_result(s, EXIT_RESUMABLE, "stopped",
                   "stopped as asked before the program had opened it; it can be resumed");
        record_end(s);
        return;
    }
    int signal = s->stopping.signal;
    if (signal)
        snprintf(text, sizeof text, "killed after SIG%s, before it had stopped by itself",
                 portable_signal_name(signal));
    else
        snprintf(text, sizeof text, "killed, since it did not stop as asked; it can be resumed");
    end_result(s, signal ? 128 + signal : EXIT_RESUMABLE, "stopped", text);
    record_end(s);
}

/* A stopping task is restarted once, to save state that only the hosts hold. That restart is
 * useless if the workers are stuck, because they would get stuck again. */
static bool is_in_vain(const struct supervisor *s)
{
    return stopping_is_asked(s) && (s->detector.is_stuck || s->stopping.starts > 0);
}

static void end_unsaved(struct supervisor *s, enum outcome outcome)
{
    char cause[CAUSE_BYTES / 2], text[CAUSE_BYTES];
    cause_describe(s, outcome, cause, sizeof cause);
    snprintf(text, sizeof text,
             "stopped as asked, without a checkpoint of the newest step: %s; it can be resumed",
             cause);
    end_result(s, EXIT_RESUMABLE, "stopped", text);
    record_end(s);
}

/* No controller runs during a wait for hosts, so the stop saves nothing new. */
static void end_waiting(struct supervisor *s)
{
    end_result(s, EXIT_RESUMABLE, "stopped",
               "stopped as asked while it waited for hosts; it can be resumed");
    record_end(s);
}

static void end_too_few(struct supervisor *s, const char *cause, uint32_t members)
{
    char text[CAUSE_BYTES + 128];
    snprintf(text, sizeof text,
             "only %u worker%s fit on the hosts that answer, expected at least %u%s%s", members,
             members == 1 ? "" : "s", s->settings->allotment->min_workers, *cause ? "; " : "",
             cause);
    end_result(s, EXIT_TOO_FEW, "failed", text);
    record_end(s);
}

/* Waits for hosts if too few workers fit. Returns false if the task was ended instead. */
static bool has_enough(struct supervisor *s, int64_t incarnation, const char *cause,
                       uint32_t members)
{
    uint32_t needed = s->settings->allotment->min_workers;
    if (members < needed && s->settings->wait_s > 0 && !s->stopping.signal)
        members = waiting_for_hosts(s, incarnation, members);
    if (stopping_must_end(s))
        end_by_signal(s);
    else if (members < needed && (s->stopping.signal || s->waiting.is_stopped))
        end_waiting(s);
    else if (members < needed)
        end_too_few(s, cause, members);
    else
        return true;
    return false;
}

static int try_write(struct supervisor *s, struct error *error)
{
    return rundir_try_write(s->settings->rundir, error);
}

/* An early start cannot wait long for its claim, so it is killed if the claim fails. */
static int try_claim(struct supervisor *s, struct error *error)
{
    if (!s->mpirun.is_early)
        mpirun_name_start(&s->mpirun, s->settings->rundir);
    int code = rundir_claim(s->settings->rundir, &s->incarnation, error);
    if (code != ONWARD_OK && s->mpirun.is_early)
        early_settle(s, false);
    return code;
}

static void notify_of_hosts(const struct supervisor *s, const char *cause, const json_t *lost)
{
    char hosts[2048];
    struct words words = words_start(hosts, sizeof hosts);
    for (size_t i = 0; i < json_array_size(lost); i++)
        words_add(&words, "%s%s", i ? "," : "", json_string_value(json_array_get(lost, i)));
    if (json_array_size(lost) > 0)
        notify_tell(s->settings->notify, &(struct notification){.event = "host-lost",
                                                                .text = cause,
                                                                .hosts = hosts,
                                                                .step = s->restart.best_step,
                                                                .exit_code = -1});
}

static int claim_next(struct supervisor *s, const char *cause, json_t *lost, struct error *error)
{
    const struct run_status *status = &s->watch.status;
    s->restart.best_step = restart_reached_step(s);
    if (status->checkpoint_step > s->restart.best_checkpoint)
        s->restart.best_checkpoint = status->checkpoint_step;
    int code = room_wait(s, try_claim, error);
    if (code != ONWARD_OK)
        return code;
    s->result->restarts++;
    if (!s->restart.is_free)
        budget_take(&s->budget);
    json_t *extra = json_pack("{s:s, s:i, s:O}", "cause", cause, "restarts", s->result->restarts,
                              "hosts_lost", lost);
    rundir_event(s->settings->rundir, "relaunch", status->epoch, s->restart.best_step, extra, NULL);
    notify_of_hosts(s, cause, lost);
    json_t *event =
        json_pack("{s:s, s:I, s:I, s:s, s:I}", "event", "relaunch", "incarnation",
                  (json_int_t)s->incarnation, "step", (json_int_t)s->restart.best_step, "cause",
                  cause, "hosts", (json_int_t)places_count_usable(&s->settings->allotment->places));
    char text[PROGRESS_LINE_BYTES];
    if (progress_event(&s->events, event, text, sizeof text))
        display_line(s->settings->display, text);
    json_decref(event);
    json_decref(extra);
    return ONWARD_OK;
}

static void end_without_room(struct supervisor *s, const char *cause, const struct error *error)
{
    char text[CAUSE_BYTES + ERROR_TEXT_BYTES];
    snprintf(text, sizeof text, "%s; it is not started again, %s", cause, error->text);
    if (s->stopping.signal) {
        end_by_signal(s);
        return;
    }
    end_result(s, EXIT_RESUMABLE, "stopped", text);
    record_end(s);
}

/* Appends the lost hosts to cause, and returns their names. The caller releases the array. */
static json_t *add_lost_hosts(const struct supervisor *s, const struct hosts *hosts, char *cause,
                              size_t cause_bytes)
{
    char reasons[CAUSE_BYTES / 2];
    json_t *lost = allot_lost(s->settings->allotment, hosts, reasons, sizeof reasons);
    size_t used = strlen(cause);
    if (reasons[0])
        snprintf(cause + used, cause_bytes - used, "; %s", reasons);
    return lost;
}

/* Claims the next incarnation, and builds its command unless mpirun was started early. */
static int take_next(struct supervisor *s, const char *cause, json_t *lost, bool *again,
                     struct error *error)
{
    int code = claim_next(s, cause, lost, error);
    if (code == ONWARD_OK && !s->mpirun.is_early)
        code = allot_command(s->settings->allotment, s->incarnation, error);
    if (code != ONWARD_OK && s->mpirun.is_early)
        early_settle(s, false);
    *again = code == ONWARD_OK;
    if (*again) {
        places_retire_unlisted(&s->settings->allotment->places);
        requests_ask_again(s);
    }
    if (code == ONWARD_OK || !rundir_may_recover(error))
        return code;
    end_without_room(s, cause, error);
    return ONWARD_OK;
}

/* Another launcher may have taken over while this one was cut off, or waited. */
static int check_owner(const struct supervisor *s, struct error *error)
{
    int code = rundir_check_fence(s->settings->rundir, error);
    return code == ONWARD_ERR_FENCED ? code : ONWARD_OK;
}

/* Returns how many members fit. After a spreading outage, lost_hosts_spread() has just probed the
 * hosts and killed the old members. Another probe would wait for the silent hosts again. */
static uint32_t find_hosts(struct supervisor *s)
{
    struct allotment *allotment = s->settings->allotment;
    bool has_spread = s->restart.is_free && !s->restart.is_planned;
    uint32_t members = has_spread ? allot_members(allotment) : 0;
    if (has_spread && members >= allotment->min_workers)
        return members;
    bool is_early = early_begin(s);
    members = allot_probe(allotment, s->incarnation + 1, false);
    if (is_early)
        early_settle(s, members >= allotment->min_workers);
    return members;
}

/* Finds hosts and claims the next incarnation. Leaves *again false if the task ends instead. Even a
 * stopping task is restarted to write its checkpoint, because its newest steps exist only in the
 * hosts' memory. */
static int prepare_restart(struct supervisor *s, char *cause, bool *again, struct error *error)
{
    struct allotment *allotment = s->settings->allotment;
    double pause_s = s->restart.is_free ? 0 : budget_pause_s(&s->budget);
    if (check_owner(s, error) != ONWARD_OK)
        return error->code;
    move_withdraw(s);
    /* With a list of hosts, onward-host removes the segments on each. */
    if (allotment->places.count == 0)
        segments_remove();
    struct hosts before = allotment->hosts;
    allotment->hosts = (struct hosts){.list = NULL};
    rehearsal_hand_on(s->settings->rundir, s->settings->incarnation, s->incarnation,
                      s->room.problem == 0);
    supervise_pause(s, pause_s);
    if (room_wait(s, try_write, error) != ONWARD_OK && rundir_may_recover(error)) {
        hosts_clear(&before);
        end_without_room(s, cause, error);
        return ONWARD_OK;
    }
    joins_look(s, true);
    lost_hosts_expect_answers(s);
    /* Another launcher may have taken over during the waits above. */
    if (check_owner(s, error) != ONWARD_OK) {
        hosts_clear(&before);
        return error->code;
    }
    uint32_t members = find_hosts(s);
    json_t *lost = add_lost_hosts(s, &before, cause, CAUSE_BYTES);
    hosts_clear(&before);
    bool goes_on = has_enough(s, s->incarnation + 1, cause, members);
    int code = check_owner(s, error);
    if (code == ONWARD_OK && goes_on)
        code = take_next(s, cause, lost, again, error);
    json_decref(lost);
    move_begin(s);
    return code;
}

/* Ends the task with the controller's reason, and adds any repeated losses at the last step. */
static void end_as_said(struct supervisor *s)
{
    const struct run_status *status = &s->watch.status;
    char losses[256] = "", text[640];
    if (status->exit_code != EXIT_RESUMABLE && s->losses.count >= BUDGET_STUCK_LIMIT)
        cause_describe_losses(s, status->step, losses, sizeof losses);
    snprintf(text, sizeof text, "%s%s%s", status->text, *losses ? ": " : "", losses);
    end_result(s, (int)status->exit_code,
               status->exit_code == EXIT_RESUMABLE ? "stopped" : "failed", text);
}

static void end_unrecorded(struct supervisor *s, int exit_code, const char *text)
{
    s->watch.status.step = cause_newest_step(s);
    end_result(s, exit_code, exit_code == EXIT_RESUMABLE ? "stopped" : "failed", text);
}

/* Ends the task, and returns true, if the outcome rules out a restart. */
static bool has_ended(struct supervisor *s, enum outcome outcome)
{
    char text[CAUSE_BYTES];
    int code;
    if (outcome == OUTCOME_COMPLETE)
        end_result(s, 0, "complete", "");
    else if (restart_is_poisoned(s))
        fail(s, outcome, s->losses.poison, "it is not started again");
    else if (outcome == OUTCOME_ENDED && (s->stopping.signal || !cause_is_too_few(s, outcome)))
        end_as_said(s);
    else if (outcome == OUTCOME_SIGNAL || stopping_must_end(s))
        end_by_signal(s);
    else if (outcome == OUTCOME_GONE && (code = room_find_end(s, text, sizeof text)) >= 0)
        end_unrecorded(s, code, text);
    else if (is_in_vain(s))
        end_unsaved(s, outcome);
    else
        return false;
    return true;
}

int restart_decide(struct supervisor *s, enum outcome outcome, bool *again, struct error *error)
{
    char cause[CAUSE_BYTES], why[512];
    bool was_recovery = s->result->restarts > 0 && !s->restart.is_planned;
    *again = false;
    s->restart.is_planned =
        outcome == OUTCOME_MOVE || (outcome == OUTCOME_ENDED && move_is_made(s));
    s->restart.lost_nothing = s->restart.is_planned || outcome == OUTCOME_UNSTARTED;
    if (!s->restart.is_planned && has_ended(s, outcome))
        return ONWARD_OK;
    const struct run_status *status = &s->watch.status;
    int64_t step = cause_newest_step(s);
    step = step > status->checkpoint_step ? step : status->checkpoint_step;
    if (s->plain.settings)
        step = plain_account(s);
    cause_describe(s, outcome, cause, sizeof cause);
    s->restart.is_free = s->restart.is_planned || (was_recovery && lost_hosts_spread(s));
    if (s->restart.is_free)
        return prepare_restart(s, cause, again, error);
    /* A failure to start mpirun does not show that the task is stuck. */
    if (outcome != OUTCOME_UNSTARTED)
        budget_account(&s->budget, s->watch.seen ? step : -1, status->checkpoint_step,
                       timing_ran_s(&s->timing));
    cause_refuses(s, outcome, why, sizeof why);
    if (!*why)
        return prepare_restart(s, cause, again, error);
    bool is_program = s->budget.stuck >= BUDGET_STUCK_LIMIT && s->losses.crashes > 0;
    if (outcome == OUTCOME_ENDED && !is_program)
        end_as_said(s); /* Keep the status "too few workers": other hosts may help. */
    else if (s->stopping.signal)
        end_by_signal(s);
    else
        fail(s, outcome, cause, why);
    return ONWARD_OK;
}

/* The first probe gives busy hosts extra time, because it delays no recovery. */
static uint32_t probe_first(struct allotment *allotment, int64_t incarnation)
{
    double limit_s = allotment->places.limit_s;
    allotment->places.limit_s = first_answer_factor * limit_s;
    uint32_t members = allot_probe(allotment, incarnation, true);
    allotment->places.limit_s = limit_s;
    return members;
}

/* Returns true if waiting could bring enough hosts. A new task waits only with --wait, and never
 * if a host name cannot be resolved. */
static bool may_wait(const struct supervisor *s)
{
    const struct allotment *allotment = s->settings->allotment;
    uint32_t slots = 0;
    if (s->incarnation <= 1 && (s->settings->wait_s <= 0 || places_has_unknown(&allotment->places)))
        return false;
    for (uint32_t i = 0; i < allotment->places.count; i++)
        slots += allotment->places.list[i].host.slots;
    return s->settings->hostfile || slots >= allotment->min_workers;
}

/* Refuses the first start, with all reasons in one line. */
static int refuse_start(const struct supervisor *s, uint32_t members, const char *reasons,
                        struct error *error)
{
    const struct allotment *allotment = s->settings->allotment;
    return error_set(error, ONWARD_ERR_INPUT,
                     "%.120s: %s%s%u of %u hosts can be used, with room for %u worker%s: expected "
                     "room for at least %u (--min)",
                     s->settings->hosts_where, reasons, *reasons ? "; " : "",
                     places_count_usable(&allotment->places), allotment->places.count, members,
                     members == 1 ? "" : "s", allotment->min_workers);
}

int restart_begin(struct supervisor *s, bool *starts, struct error *error)
{
    struct allotment *allotment = s->settings->allotment;
    const struct places *places = &allotment->places;
    uint32_t members = probe_first(allotment, s->incarnation);
    for (uint32_t i = 0; i < places->count; i++)
        /* The host would not see the run directory for the rest of the job. */
        if (places->list[i].is_blind && batch_now())
            return error_set(error, ONWARD_ERR_INPUT, "%s", places->list[i].reason);
    char reasons[REASONS_BYTES];
    places_reasons(places, reasons, sizeof reasons);
    bool is_enough = members >= allotment->min_workers;
    if (!is_enough && !may_wait(s))
        return refuse_start(s, members, reasons, error);
    if (s->settings->begins)
        say("%s", s->settings->begins);
    /* If the task ends here, its last message names the unusable hosts. */
    bool goes_on = is_enough || s->settings->wait_s > 0;
    for (uint32_t i = 0; goes_on && i < places->count; i++)
        if (!places->list[i].usable)
            say("%s", places->list[i].reason);
    *starts = has_enough(s, s->incarnation, goes_on ? "" : reasons, members);
    if (*starts &&
        /* No controller runs yet that could take a stop request. */
        (s->stopping.signal || s->waiting.is_stopped)) {
        end_waiting(s);
        *starts = false;
    }
    if (!*starts)
        return check_owner(s, error);
    uint32_t usable = places_count_usable(places); /* Hosts may have come during the wait. */
    if (usable < places->count)
        say("going on with %u of %u hosts", usable, places->count);
    return allot_command(allotment, s->incarnation, error);
}
