/* actions.c - see actions.h. */
#include "launch/supervise/actions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/say.h"
#include "host/programs/health_check.h"
#include "launch/supervise/inheritance.h"
#include "launch/supervise/joins.h"
#include "launch/supervise/notify.h"
#include "launch/supervise/observe.h"
#include "launch/supervise/residents.h"
#include "launch/supervise/supervision.h"
#include "launch/supervise/task_end.h"

/* The keepers kill the processes of the incarnations below this one. */
static int64_t first_to_spare(const struct supervision *s)
{
    const struct supervisor *supervisor = &s->supervisor;
    return s->incarnation + (supervisor->starts > 0 && !supervisor_is_running(supervisor));
}

static void drop(struct supervision *s, struct place *place, bool is_wanted)
{
    uint32_t host = supervise_index(s, place);
    const struct link *link = s->keepers.links[host];
    bool is_silent = link && link->agent.pid > 0 && !link->has_failed && !place->reason[0];
    bool never_spoke = link && link->agent.pid > 0 && !link->has_failed && !link->has_spoken;
    if (is_silent || never_spoke)
        places_refuse(place, "does not answer");
    if (supervise_host(s, place)->share > 0 && link && link->has_spoken)
        cause_note_lost_host(s, place, is_silent);
    keepers_drop(&s->keepers, host, false);
    inheritance_see_host(s, host, false);
    if (is_wanted)
        supervise_warn_of_host(s, place->host.name, place->reason);
}

static void part(struct supervision *s, uint32_t host)
{
    if (s->supervisor.state >= TASK_ENDING)
        keepers_part(&s->keepers, host, s->parting.before, s->parting.removes_copies);
    else
        keepers_part(&s->keepers, host, s->incarnation, true);
}

/* The host must belong to the task's own batch job. */
static void give_back(struct supervision *s, const char *host)
{
    char text[VIEWER_LINE_BYTES];
    struct error error;
    const struct batch_system *batch = batch_now();
    if (!batch || !batch->give_host)
        return;
    if (batch->give_host(s->places, host, &error) == ONWARD_OK)
        snprintf(text, sizeof text, "host %.100s was given back to %s", host, batch->name);
    else
        snprintf(text, sizeof text, "host %.100s could not be given back to %s: %.200s", host,
                 batch->name, error.text);
    supervise_warn(s, text);
}

static void release(struct supervision *s, struct place *place, bool is_confirmed)
{
    char *names = s->parting.unconfirmed;
    size_t used = strlen(names);
    keepers_drop(&s->keepers, supervise_index(s, place), is_confirmed);
    if (s->supervisor.state >= TASK_ENDING) {
        if (!is_confirmed && s->supervisor.starts > 0)
            snprintf(names + used, sizeof s->parting.unconfirmed - used, "%s%s", used ? ", " : "",
                     place->host.name);
        return;
    }
    if (!is_confirmed)
        supervise_warn_of_host(s, place->host.name, "copies of the state may be left there");
    if (supervise_host(s, place)->standing != STANDING_LEAVING)
        return;
    /* The end of its job would kill the launcher before it has left. So its successor frees it. */
    if (place->is_local && leadership_resign(s))
        return;
    if (place->job[0])
        joins_release(s, place);
    else if (s->settings->job.give_back && !s->growth.is_job_ending &&
             (is_confirmed || s->settings->job.nodes.most == 0))
        give_back(s, place->host.name);
}

static void go_on_without(struct supervision *s, const struct place *place)
{
    char text[PLACES_REASON_BYTES];
    snprintf(text, sizeof text, "host %.80s was lost: the task goes on without it",
             place->host.name);
    s->result->hosts_lost++;
    supervise_warn(s, text);
    notify_tell(s->settings->notify, &(struct notification){.event = "host-lost",
                                                            .text = text,
                                                            .hosts = place->host.name,
                                                            .step = s->watch.status.step,
                                                            .exit_code = -1});
}

/* If the task ends here, its last message names the hosts that failed. */
static void announce(struct supervision *s, bool goes_on)
{
    if (s->settings->begins)
        say("%s", s->settings->begins);
    for (uint32_t i = 0; goes_on && i < s->places->count; i++)
        if (s->places->list[i].reason[0])
            say("%s", s->places->list[i].reason);
    s->cause.has_named_hosts = goes_on;
}

/* Announces the wait to the user, through --notify and in the status. */
static void tell_waiting(struct supervision *s, uint32_t members)
{
    char text[160];
    struct run_status status;
    snprintf(text, sizeof text,
             "only %u worker%s fit on the hosts that answer, expected at least %u: waiting %g s",
             members, members == 1 ? "" : "s", s->supervisor.policy.min_workers,
             s->supervisor.policy.wait_s);
    supervise_say(s, "%s", text);
    notify_tell(s->settings->notify, &(struct notification){.event = "waiting",
                                                            .text = text,
                                                            .step = s->starts.best_step,
                                                            .exit_code = -1});
    if (rundir_read_status(s->settings->rundir, &status, NULL) != ONWARD_OK)
        return;
    snprintf(status.state, sizeof status.state, "waiting");
    snprintf(status.text, sizeof status.text, "%.255s", text);
    status.exit_code = -1;
    rundir_write_status(s->settings->rundir, &status, NULL); /* A full disk keeps the old status. */
}

/* The kills that follow make the processes report their exits too, which would hide the culprit.
 * Without fault tolerance a loss ends the controller, so the launcher must log that loss. */
static void take_stock(struct supervision *s, bool is_overdue)
{
    char who[160];
    const struct child *mpirun = &s->mpirun.child;
    timing_end(&s->timing);
    if (mpirun->pid <= 0)
        return;
    detector_listen(&s->detector);
    if (is_overdue && exits_name_running(&s->detector.exits, who, sizeof who))
        supervise_say(s, "warning: %s still ran %.0f s after the end of the task: killed", who,
                      s->settings->grace_s + s->settings->settle_s);
    if (s->supervisor.run.outcome == OUTCOME_GONE && mpirun->ended && WIFEXITED(mpirun->status) &&
        !command_recovers_in_place(&s->settings->allotment->command) && s->watch.seen &&
        !s->plain.settings && !s->signals.number)
        detector_tell_first_loss(&s->detector, &s->watch.status, WEXITSTATUS(mpirun->status));
}

/* A keeper's sweep writes into the run directory, and the keeper is silent while that hangs. So the
 * launcher first waits for a write of its own. The claim of the next start reports an error. */
static void await_file_server(const struct supervision *s)
{
    if (!s->places->is_alone)
        rundir_try_write(s->settings->rundir, NULL);
}

static void kill_mpirun(struct supervision *s)
{
    s->cause.had_lost_daemon = mpirun_lost_host(&s->mpirun) != NULL;
    if (!mpirun_kill(&s->mpirun, &s->standby))
        supervise_say(s, "onward: some processes of the task could not be killed");
    await_file_server(s);
    health_look(s, true);
    observe_files(s);
    watch_end(&s->watch);
    joins_look(s, true);
    const char *lost = mpirun_lost_host(&s->mpirun);
    const struct place *place = lost ? places_find(s->places, lost) : NULL;
    /* After any other outcome, the report may be about a daemon that was killed just now. */
    if (place && s->supervisor.run.outcome == OUTCOME_GONE)
        health_note_lost_daemon(s, supervise_index(s, place));
    if (place)
        supervise_tell(s, (struct supervisor_event){.type = SUPERVISOR_DAEMON_LOST,
                                                    .host = supervise_index(s, place)});
    supervise_tell(
        s, (struct supervisor_event){.type = SUPERVISOR_AFTERMATH, .aftermath = cause_weigh(s)});
}

/* The hosts that a new launcher adopts have been working, and need no health check. */
static void sweep(struct supervision *s, const struct supervisor_action *action)
{
    bool is_reach = action->type == DO_REACH;
    bool returns =
        is_reach && s->supervisor.starts > 0 && !s->supervisor.hosts[action->host].is_awaited;
    struct keepers_sweep order = {.before = first_to_spare(s),
                                  .spares_standby = !is_reach && action->flag,
                                  .checks_job = is_reach && action->flag &&
                                                !s->places->list[action->host].job[0],
                                  .health_check = returns ? getenv(HEALTH_CHECK_VARIABLE) : NULL};
    keepers_sweep(&s->keepers, action->host, order);
}

static void carry_out_on_host(struct supervision *s, const struct supervisor_action *action)
{
    struct place *place = &s->places->list[action->host];
    if (action->type == DO_REACH || action->type == DO_SWEEP)
        sweep(s, action);
    else if (action->type == DO_DROP)
        drop(s, place, action->flag);
    else if (action->type == DO_PROGRAMS)
        residents_order(s, action->host, action->count);
    else if (action->type == DO_PART)
        part(s, action->host);
    else if (action->type == DO_RELEASE)
        release(s, place, action->flag);
    else
        go_on_without(s, place);
}

static void list_unhealthy(struct supervision *s)
{
    struct words words = words_start(s->result->unhealthy_hosts, sizeof s->result->unhealthy_hosts);
    for (uint32_t i = 0; i < s->places->count; i++) {
        const struct place *place = &s->places->list[i];
        if (place->is_unhealthy && words.used + strlen(place->host.name) + 1 < words.room)
            words_add(&words, "%s%s", words.used ? "," : "", place->host.name);
    }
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
        task_end_announce(s);
        break;
    case DO_CLAIM:
        starts_claim(s, action->flag);
        break;
    case DO_START:
        starts_start(s, action->flag);
        break;
    case DO_START_STANDBY:
        starts_start_standby(s);
        break;
    case DO_KILL_STANDBY:
        mpirun_abandon(&s->standby);
        break;
    case DO_ASK_STOP:
        requests_ask_stop(s);
        break;
    case DO_ASK_YIELD:
        requests_ask_yield(s, action->flag);
        break;
    case DO_WITHDRAW_YIELD:
        /* If the withdrawal fails, the controller has just taken the request. */
        supervise_tell_type(s, requests_withdraw_yield(s) ? SUPERVISOR_YIELD_DROPPED
                                                          : SUPERVISOR_YIELD_TAKEN);
        break;
    case DO_TELL_YIELDED:
        requests_tell_yielded(s);
        break;
    case DO_TAKE_STOCK:
        take_stock(s, action->flag);
        break;
    case DO_KILL_MPIRUN:
        kill_mpirun(s);
        break;
    case DO_END:
        list_unhealthy(s);
        task_end(s);
        break;
    }
}
