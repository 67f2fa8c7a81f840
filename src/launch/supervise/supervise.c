/* supervise.c - the launcher's loop: wait, observe, let the supervisor decide, and act. */
#include "launch/supervise/supervise.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "host/leftovers.h"
#include "host/programs/health_check.h"
#include "host/programs/programs.h"
#include "launch/follow/prometheus.h"
#include "launch/supervise/actions.h"
#include "launch/supervise/inheritance.h"
#include "launch/supervise/last_step.h"
#include "launch/supervise/observe.h"
#include "launch/supervise/rollback.h"
#include "launch/supervise/supervision.h"

/* A restart waits so long for a full disk, unless --wait says otherwise. */
static const double default_disk_s = 300;
static const double kill_limit_s = 5;

void supervise_defaults(struct supervise_settings *settings)
{
    settings->stop_s = 60;
    settings->settle_s = 10;
}

void supervise_tell(struct supervision *s, struct supervisor_event event)
{
    event.now_s = clock_now_s();
    supervisor_step(&s->supervisor, &event, NULL);
}

void supervise_tell_type(struct supervision *s, enum supervisor_event_type type)
{
    supervise_tell(s, (struct supervisor_event){.type = type});
}

void supervise_tell_outcome(struct supervision *s, enum outcome outcome)
{
    supervise_tell(s, (struct supervisor_event){.type = SUPERVISOR_OUTCOME, .outcome = outcome});
}

void supervise_fail(struct supervision *s, const struct error *error)
{
    if (s->error.code == ONWARD_OK)
        s->error = *error;
    supervise_tell_type(s, SUPERVISOR_ERROR);
}

uint32_t supervise_index(const struct supervision *s, const struct place *place)
{
    return (uint32_t)(place - s->places->list);
}

const struct supervised_host *supervise_host(const struct supervision *s, const struct place *place)
{
    return &s->supervisor.hosts[supervise_index(s, place)];
}

void supervise_say(struct supervision *s, const char *format, ...)
{
    char text[2 * VIEWER_LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    s->settings->viewer->warning(s->settings->viewer->context, text);
}

void supervise_warn_of_host(struct supervision *s, const char *host, const char *text)
{
    json_t *extra = json_pack("{s:s, s:s*}", "text", text, "host", host);
    rundir_event(s->settings->rundir, "warning", s->watch.status.epoch, s->watch.status.step, extra,
                 NULL);
    json_decref(extra);
}

void supervise_warn(struct supervision *s, const char *text)
{
    supervise_warn_of_host(s, NULL, text);
}

static void open_supervisor(struct supervision *s)
{
    const struct supervise_settings *settings = s->settings;
    double now_s = clock_now_s(), left_s = settings->end_time_s - clock_since_1970_s();
    struct supervisor_policy policy = {
        .min_workers = settings->allotment->min_workers,
        .may_oversubscribe = settings->allotment->may_oversubscribe,
        .max_restarts = (int)settings->max_restarts,
        .detect_s = settings->detect_s,
        .wait_s = settings->wait_s,
        .start_s = settings->start_s,
        .stop_s = settings->stop_s,
        .settle_s = settings->settle_s,
        .grace_s = settings->grace_s,
        .disk_s = settings->wait_s > 0 ? settings->wait_s : default_disk_s,
        .health_check_s = getenv(HEALTH_CHECK_VARIABLE) ? HEALTH_CHECK_LIMIT_S : 0,
        .job_end_s = settings->end_time_s > 0 ? now_s + left_s : 0,
        .is_new = settings->incarnation <= 1,
        .is_plain = settings->plain != NULL,
        .is_resident = settings->residents.relay != NULL,
        .refills = settings->respawns && !settings->has_commands,
        .refills_soon = settings->waits_for_members,
        .takes_back = !settings->has_commands,
        .has_host_file = settings->hostfile != NULL,
        .by_batch = batch_reaches(s->places->agent),
        .grows = settings->job.nodes.most > 0,
        .has_lease = s->leadership.lease.term > 0,
        .outlives_hosts = command_may_outlive_hosts(&settings->allotment->command)};
    supervisor_init(&s->supervisor, &policy, now_s);
    supervise_tell(s, (struct supervisor_event){.type = SUPERVISOR_WANT,
                                                .count = settings->allotment->member_count});
    for (uint32_t i = 0; i < s->places->count; i++)
        supervise_tell(s, (struct supervisor_event){.type = SUPERVISOR_HOST_LISTED,
                                                    .host = i,
                                                    .count = s->places->list[i].host.slots,
                                                    .flag = s->places->list[i].is_local});
}

static bool accuse_of_link(void *context, const char *host, bool removes, const char *text)
{
    return health_accuse(context, host, removes ? EVIDENCE_PROOF : EVIDENCE_REMARK, text);
}

static void note_hang(void *context, int32_t pid)
{
    health_note_hang(context, pid);
}

static int open_detector(struct supervision *s, struct error *error)
{
    struct detector_settings settings = {.detect_s = s->settings->detect_s,
                                         .hang_s = s->settings->hang_s,
                                         .rundir = s->settings->rundir,
                                         .hears_nobody = s->settings->plain != NULL,
                                         .peer = places_peer(s->places),
                                         .awaits_mpi = s->supervisor.policy.outlives_hosts,
                                         .keepers = &s->keepers,
                                         .accuse = accuse_of_link,
                                         .note_hang = note_hang,
                                         .context = s};
    return detector_open(&s->detector, &settings, error);
}

static int open_parts(struct supervision *s, struct error *error)
{
    /* An enclosing task may have set these variables. */
    static const char *const inherited[] = {"ONWARD_INCARNATION", "ONWARD_START",
                                            "ONWARD_STEPPED_AT",  "ONWARD_REACHED_STEP",
                                            LEFTOVERS_MARK,       KEEPER_VARIABLE};
    struct keepers_listener listener = observe_keepers(s);
    for (size_t i = 0; i < sizeof inherited / sizeof *inherited; i++)
        unsetenv(inherited[i]);
    int code = signals_open(&s->signals, error);
    if (code == ONWARD_OK)
        code = child_adopt_orphans(error);
    if (code == ONWARD_OK)
        code = leadership_open(s, error);
    open_supervisor(s);
    if (code == ONWARD_OK)
        code = inheritance_take(s, error);
    if (code == ONWARD_OK)
        code = rollback_carry_out(s, error);
    health_open(s);
    if (s->settings->succession.won.term == 0)
        last_step_discard(s);
    host_watch_start(&s->host_watch);
    if (code == ONWARD_OK)
        code = open_detector(s, error);
    if (code == ONWARD_OK)
        code = plain_open(s, error);
    if (code == ONWARD_OK)
        code = keepers_open(&s->keepers, s->places, &listener, s->settings->detect_s, error);
    if (code == ONWARD_OK && !s->places->is_alone)
        code = keepers_serve_daemons(&s->keepers, error);
    s->settings->allotment->daemon_agent = s->keepers.daemon_agent;
    return code;
}

/* Ticks until the supervisor wants nothing more. Each change of state needs the lease. A successor
 * takes its term before it claims, so two launchers never start mpirun under one claim. */
static void decide(struct supervision *s, struct supervisor_actions *actions)
{
    enum task_state before;
    do {
        before = s->supervisor.state;
        supervisor_step(&s->supervisor,
                        &(struct supervisor_event){.type = SUPERVISOR_TICK, .now_s = clock_now_s()},
                        actions);
        if (s->leadership.has_left || (s->supervisor.state != before && !leadership_holds(s)))
            return;
        for (uint32_t i = 0; i < actions->count; i++)
            actions_carry_out(s, &actions->list[i]);
    } while (s->supervisor.state != before);
}

static void close_parts(struct supervision *s)
{
    requests_stop_listening(s);
    growth_close(&s->growth);
    if (s->leadership.has_left)
        keepers_leave(&s->keepers);
    keepers_close(&s->keepers);
    child_kill_below(NULL, NULL, kill_limit_s);
    last_step_commit(s);
    leadership_close(s);
    mpirun_close(&s->standby);
    mpirun_close(&s->mpirun);
    watch_end(&s->watch);
    watch_end(&s->starts.next_watch);
    if (s->parting.unconfirmed[0])
        supervise_say(s,
                      "onward: no answer from %s: what may be left of the task there was not ended",
                      s->parting.unconfirmed);
    if (!s->leadership.has_left)
        prometheus_write(s->settings->rundir, *s->result->state ? s->result->state : NULL);
    health_close(s);
    opening_close(&s->opening);
    signals_close(&s->signals);
    detector_close(&s->detector);
    plain_close(&s->plain);
    s->settings->allotment->daemon_agent = NULL;
}

int supervise(const struct supervise_settings *settings, struct supervise_result *result,
              struct error *error)
{
    struct supervision *s = calloc(1, sizeof *s);
    struct supervisor_actions *actions = malloc(sizeof *actions);
    double begin_s = clock_now_s();
    *result = (struct supervise_result){.exit_code = 1};
    if (!s || !actions) {
        free(s);
        free(actions);
        return error_set(error, ONWARD_ERR_MEMORY, "supervisor: out of memory");
    }
    s->settings = settings;
    s->result = result;
    s->places = &settings->allotment->places;
    s->incarnation = settings->incarnation;
    s->starts.best_checkpoint = -1;
    s->host_watch.path = settings->hostfile;
    s->detector.listener.fd = s->watch.events_fd = s->starts.next_watch.events_fd = -1;
    mpirun_init(&s->mpirun);
    mpirun_init(&s->standby);
    int code = open_parts(s, error);
    for (bool has_ticked = false;
         code == ONWARD_OK && s->supervisor.state != TASK_ENDED && !s->leadership.has_left;
         has_ticked = true) {
        if (has_ticked)
            observe(s);
        decide(s, actions);
    }
    close_parts(s);
    result->has_moved = s->leadership.has_left;
    if (s->error.code != ONWARD_OK && !result->has_moved)
        code = (*error = s->error).code;
    result->seconds = clock_now_s() - begin_s;
    result->status = s->watch.status;
    result->incarnation = s->incarnation;
    result->signal = s->signals.number;
    free(actions);
    free(s);
    return code;
}
