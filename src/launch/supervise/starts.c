/* starts.c - see starts.h. */
#include "launch/supervise/starts.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/say.h"
#include "launch/programs/first_versions.h"
#include "launch/supervise/inheritance.h"
#include "launch/supervise/notify.h"
#include "launch/supervise/rehearsal.h"
#include "launch/supervise/residents.h"
#include "launch/supervise/rollback.h"
#include "launch/supervise/supervision.h"

static void export_number(const char *name, int64_t number)
{
    char text[32];
    snprintf(text, sizeof text, "%lld", (long long)number);
    setenv(name, text, 1);
}

static uint32_t count_planned(const struct supervision *s)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < s->places->count; i++)
        count += s->supervisor.hosts[i].next_share > 0;
    return count;
}

static void notify_of_hosts(const struct supervision *s, const char *cause, const json_t *lost)
{
    char hosts[2048];
    struct words words = words_start(hosts, sizeof hosts);
    for (size_t i = 0; i < json_array_size(lost); i++)
        words_add(&words, "%s%s", i ? "," : "", json_string_value(json_array_get(lost, i)));
    if (json_array_size(lost) > 0)
        notify_tell(s->settings->notify, &(struct notification){.event = "host-lost",
                                                                .text = cause,
                                                                .hosts = hosts,
                                                                .step = s->starts.best_step,
                                                                .exit_code = -1});
}

static void tell_relaunch(struct supervision *s)
{
    char cause[CAUSE_BYTES];
    json_t *lost = json_array();
    /* Without fault tolerance all members die at once, and their last heartbeats may be old. */
    bool is_least = s->settings->allotment->command.restarts && !s->supervisor.next.is_planned;
    cause_describe_with_hosts(s, cause, sizeof cause, lost);
    s->result->restarts++;
    s->result->hosts_lost += (uint32_t)json_array_size(lost);
    json_t *extra =
        json_pack("{s:s, s:i, s:O, s:o*}", "cause", cause, "restarts", s->result->restarts,
                  "hosts_lost", lost, "at_least", is_least ? json_true() : NULL);
    rundir_event(s->settings->rundir, "relaunch", s->watch.status.epoch, s->starts.last_step, extra,
                 NULL);
    notify_of_hosts(s, cause, lost);
    json_t *event = json_pack("{s:s, s:I, s:I, s:b, s:s, s:I}", "event", "relaunch", "incarnation",
                              (json_int_t)s->incarnation, "step", (json_int_t)s->starts.last_step,
                              "at_least", is_least, "cause", cause, "hosts",
                              (json_int_t)(s->places->is_alone ? 0 : count_planned(s)));
    timing_show_event(s, event);
    json_decref(event);
    json_decref(extra);
    json_decref(lost);
}

/* The claim names its mpirun, because members of a standby that was given up may still live. */
void starts_claim(struct supervision *s, bool is_again)
{
    struct rundir *rundir = s->settings->rundir;
    struct error error = {.errno_value = 0};
    if (rollback_carry_out(s, &error) != ONWARD_OK) {
        supervise_fail(s, &error);
        return;
    }
    watch_end(&s->starts.next_watch);
    watch_start(&s->starts.next_watch, rundir, s->incarnation + 1);
    rundir_name_start(rundir, s->standby.child.pid > 0 ? s->standby.start : s->starts.count + 1);
    int code = rundir_try_write(rundir, &error);
    if (code == ONWARD_OK || !rundir_may_recover(&error))
        code = rundir_claim(rundir, &s->incarnation, &error);
    if (code == ONWARD_OK) {
        tell_relaunch(s);
        supervise_tell_type(s, SUPERVISOR_CLAIMED);
        return;
    }
    if (!rundir_may_recover(&error)) {
        supervise_fail(s, &error);
        return;
    }
    /* Name the directory, since the file does not matter. */
    error_set_errno(&s->starts.disk_error, code, error.errno_value, "cannot write into %s",
                    rundir_path(rundir));
    if (!is_again)
        supervise_say(s, "warning: %.400s: waiting at most %.0f s before the task is started again",
                      s->starts.disk_error.text, s->supervisor.policy.disk_s);
    supervise_tell_type(s, SUPERVISOR_DISK_FULL);
}

static void take_plan(struct supervision *s)
{
    for (uint32_t i = 0; i < s->places->count; i++) {
        const struct supervised_host *host = &s->supervisor.hosts[i];
        struct place *place = &s->places->list[i];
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
    export_number("ONWARD_REACHED_STEP", is_standby ? 0 : s->starts.last_step);
    snprintf(text, sizeof text, "%.3f", s->watch.stepped_at_s);
    if (is_standby)
        unsetenv("ONWARD_STEPPED_AT");
    else if (s->watch.stepped_at_s > 0)
        setenv("ONWARD_STEPPED_AT", text, 1);
    rehearsal_hand_on(s->settings->rundir, s->settings->incarnation, s->incarnation,
                      s->disk.problem == 0);
}

static void warn(void *context, const char *text)
{
    supervise_warn(context, text);
}

void starts_look_at_files(struct supervision *s)
{
    first_versions_look(s->settings->allotment->versions, rundir_path(s->settings->rundir),
                        (struct first_versions_listener){s, warn});
}

/* Only mpirun gets ONWARD_INCARNATION, by which the keepers know the processes to kill. */
static int launch(struct supervision *s, struct mpirun *mpirun, int64_t incarnation,
                  struct error *error)
{
    struct allotment *allotment = s->settings->allotment;
    struct command_settings command = allotment->command;
    take_plan(s);
    if (s->supervisor.stop.only_saves)
        export_number("ONWARD_MIN_WORKERS", 1);
    starts_look_at_files(s);
    allotment->command.program =
        first_versions_apply(allotment->versions, command.program, command.program_count);
    residents_prepare(s, &allotment->command);
    export_number("ONWARD_INCARNATION", incarnation);
    export_number("ONWARD_START", ++s->starts.count);
    int code = allot_command(allotment, incarnation, error);
    allotment->command = command;
    if (code == ONWARD_OK)
        code = plain_prepare(s, incarnation, error);
    if (code == ONWARD_OK)
        code = mpirun_start(mpirun, s->settings->rundir, s->settings->viewer, allotment,
                            incarnation, error);
    mpirun->start = s->starts.count;
    unsetenv("ONWARD_INCARNATION");
    return code;
}

void starts_start_standby(struct supervision *s)
{
    struct error error;
    hand_on_progress(s, true);
    if (launch(s, &s->standby, s->incarnation + 1, &error) == ONWARD_OK)
        return;
    supervise_warn(s, error.text);
    supervise_tell_type(s, SUPERVISOR_STANDBY_FAILED);
}

static void tell_first_hosts(const struct supervision *s)
{
    uint32_t answering = 0;
    for (uint32_t i = 0; i < s->places->count; i++)
        answering += supervisor_host_answers(&s->supervisor.hosts[i]);
    if (answering < s->places->count)
        say("going on with %u of %u hosts", answering, s->places->count);
}

/* The notices of earlier processes are read first, so that none counts for this incarnation. */
static void begin_watching(struct supervision *s)
{
    s->watch = s->starts.next_watch;
    s->starts.next_watch.events_fd = -1;
    s->cause = (struct cause){.has_named_hosts = true};
    detector_listen(&s->detector);
    detector_begin(&s->detector, s->incarnation);
    opening_begin(&s->opening, clock_now_s());
    timing_begin(&s->timing);
}

void starts_start(struct supervision *s, bool by_standby)
{
    struct error error = {.errno_value = 0};
    if (s->starts.count == 0) {
        tell_first_hosts(s);
        watch_start(&s->starts.next_watch, s->settings->rundir, s->incarnation);
    } else if (!by_standby) {
        hand_on_progress(s, false);
    }
    begin_watching(s);
    requests_begin(s);
    mpirun_close(&s->mpirun);
    int code = by_standby ? ONWARD_OK : launch(s, &s->mpirun, s->incarnation, &error);
    if (by_standby) {
        s->mpirun = s->standby;
        mpirun_init(&s->standby);
    }
    if (code == ONWARD_OK) {
        inheritance_store(s);
        leadership_send_charters(s);
        requests_listen(s);
    } else if (child_may_start_later(&error)) {
        snprintf(s->cause.cut_off, sizeof s->cause.cut_off, "%.191s", error.text);
        supervise_tell_outcome(s, OUTCOME_UNSTARTED);
    } else {
        supervise_fail(s, &error);
    }
}
