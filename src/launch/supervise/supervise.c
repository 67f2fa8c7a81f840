/* supervise.c - the launcher's loop: wait, observe, let the supervisor decide, and act. */
#include "launch/supervise/supervise.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/keeper_call.h"
#include "base/message.h"
#include "base/say.h"
#include "host/leftovers.h"
#include "host/programs/health_check.h"
#include "host/programs/programs.h"
#include "launch/follow/prometheus.h"
#include "launch/supervise/last_step.h"
#include "launch/supervise/rollback.h"
#include "launch/supervise/supervision.h"
#include "store/checkpoint/flush.h"
#include "store/io/file.h"

static const double kill_limit_s = 5, default_idle_s = 600;

void supervise_defaults(struct supervise_settings *settings)
{
    settings->stop_s = 60;
    settings->settle_s = 10;
}

/* Workers that only watch commands, as under a recipe, know no steps of theirs. */
static double find_idle_limit_s(const struct supervise_settings *settings)
{
    const char *text = getenv("ONWARD_IDLE_LIMIT_S");
    double given_s = text ? strtod(text, NULL) : 0;
    if (settings->hang_s >= 0 || settings->plain || settings->has_commands)
        return 0;
    return given_s >= 1 ? given_s : default_idle_s;
}

static void open_supervisor(struct supervision *s)
{
    const struct supervise_settings *settings = s->task.settings;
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
        .disk_s = settings->outage_s > 0 ? settings->outage_s : SUPERVISE_OUTAGE_S,
        .outage_s = settings->outage_s,
        .idle_s = find_idle_limit_s(settings),
        .end_idle_s = settings->hang_s >= 0 ? settings->hang_s : find_idle_limit_s(settings),
        .health_check_s = getenv(HEALTH_CHECK_VARIABLE) ? HEALTH_CHECK_LIMIT_S : 0,
        .job_end_s = settings->end_time_s > 0 ? now_s + left_s + settings->job.lead_s : 0,
        .is_new = settings->incarnation <= 1,
        .is_requeued = settings->job.is_requeued && s->task.starts.earlier_step > 0,
        .is_flushable = !settings->job_step && flush_is_described(rundir_path(settings->rundir)),
        .is_plain = settings->plain != NULL,
        .is_resident = settings->residents.relay != NULL,
        .refills = settings->respawns && !settings->has_commands,
        .refills_soon = settings->waits_for_members,
        .takes_back = !settings->has_commands,
        .has_host_file = settings->hostfile != NULL,
        .by_batch = batch_reaches(s->task.places->agent),
        .grows = settings->job.nodes.most > 0,
        .has_lease = s->leadership.lease.term > 0,
        /* If the members start the ranks, then any loss restarts all of those. */
        .outlives_hosts =
            command_outlives_hosts(&settings->allotment->command) && !settings->waits_for_members};
    supervisor_init(&s->task.supervisor, &policy, now_s);
    task_tell(&s->task, (struct supervisor_event){.type = SUPERVISOR_WANT,
                                                  .count = settings->allotment->member_count});
    for (uint32_t i = 0; i < s->task.places->count; i++)
        task_tell(&s->task, (struct supervisor_event){.type = SUPERVISOR_HOST_LISTED,
                                                      .host = i,
                                                      .count = s->task.places->list[i].host.slots,
                                                      .flag = s->task.places->list[i].is_local});
}

static bool accuse_of_link(void *context, const char *host, bool removes, const char *text)
{
    struct supervision *s = context;
    return health_accuse(&s->health, host, removes ? EVIDENCE_PROOF : EVIDENCE_REMARK, text);
}

static bool leave_out(void *context, uint32_t host)
{
    struct supervision *s = context;
    bool goes_on =
        supervisor_may_go_on_without(&s->task.supervisor, &s->task.supervisor.hosts[host]);
    if (goes_on)
        task_tell(&s->task,
                  (struct supervisor_event){.type = SUPERVISOR_DAEMON_LOST, .host = host});
    return goes_on;
}

static bool is_alive(void *context, const char *name)
{
    const struct task *task = &((struct supervision *)context)->task;
    const struct place *place = places_find(task->places, name);
    return place && task->supervisor.policy.outlives_hosts &&
           supervisor_hears(&task->supervisor, task_host(task, place));
}

static void note_hang(void *context, uint32_t member)
{
    struct supervision *s = context;
    health_note_hang(&s->health, member);
}

static int open_detector(struct supervision *s, struct error *error)
{
    struct detector_settings settings = {.detect_s = s->task.settings->detect_s,
                                         .hang_s = s->task.settings->hang_s,
                                         .rundir = s->task.settings->rundir,
                                         .hears_nobody = s->task.settings->plain != NULL,
                                         .peer = places_peer(s->task.places),
                                         .outlives_hosts = s->task.supervisor.policy.outlives_hosts,
                                         .keepers = &s->task.keepers,
                                         .accuse = accuse_of_link,
                                         .note_hang = note_hang,
                                         .leave_out = leave_out,
                                         .is_alive = is_alive,
                                         .context = s};
    return detector_open(&s->monitor.detector, &settings, error);
}

/* A script prints no traceback that lies in this folder (python/onward/_script/errors.py). */
static void forget_earlier_failures(const struct task *task)
{
    char path[PATH_MAX];
    last_step_discard(task);
    if (file_join(path, sizeof path, rundir_path(task->settings->rundir), "logs/tracebacks",
                  NULL) == ONWARD_OK)
        file_remove_tree(path);
}

static int open_parts(struct supervision *s, struct error *error)
{
    /* An enclosing task may have set these variables. */
    static const char *const inherited[] = {
        "ONWARD_INCARNATION", "ONWARD_START", "ONWARD_STEPPED_AT", "ONWARD_REACHED_STEP",
        "ONWARD_ONLY_SAVES",  LEFTOVERS_MARK, KEEPER_VARIABLE,     CHANNEL_VARIABLE};
    struct keepers_listener listener = observe_keepers(s);
    for (size_t i = 0; i < sizeof inherited / sizeof *inherited; i++)
        unsetenv(inherited[i]);
    board_open(&s->task.board, &s->task.keepers, rundir_path(s->task.settings->rundir));
    s->task.requests = request_queue_open(s->task.settings->rundir, &s->task.board);
    rundir_remember_events(s->task.settings->rundir);
    int code = signals_open(&s->signals, error);
    if (code == ONWARD_OK)
        code = child_adopt_orphans(error);
    if (code == ONWARD_OK)
        code = leadership_open(&s->leadership, error);
    struct run_status earlier;
    if (rundir_read_status(s->task.settings->rundir, &earlier, NULL) == ONWARD_OK)
        s->task.starts.earlier_step = earlier.step;
    open_supervisor(s);
    if (code == ONWARD_OK)
        code = leadership_inherit(&s->leadership, s->cause.text, sizeof s->cause.text, error);
    if (code == ONWARD_OK)
        code = rollback_carry_out(&s->rollback, &s->task, error);
    if (code == ONWARD_OK)
        code = job_step_open(&s->job_step, error);
    s->health.least_hosts = s->job_step.record.layout.node_count;
    health_open(&s->health);
    if (s->task.settings->succession.won.term == 0)
        forget_earlier_failures(&s->task);
    s->host_watch.path = s->leadership.host_file;
    host_watch_start(&s->host_watch);
    if (code == ONWARD_OK)
        code = open_detector(s, error);
    if (code == ONWARD_OK)
        code = plain_open(&s->plain, error);
    if (code == ONWARD_OK)
        code = keepers_open(&s->task.keepers, s->task.places, &listener, s->task.settings->detect_s,
                            error);
    if (code == ONWARD_OK && !s->task.places->is_alone)
        code = keepers_serve_daemons(&s->task.keepers, error);
    s->task.settings->allotment->daemon_agent = s->task.keepers.daemon_agent;
    return code;
}

/* Ticks until the supervisor wants nothing more. Each change of state needs the lease. A successor
 * takes its term before it claims, so two launchers never start mpirun under one claim. */
static void decide(struct supervision *s, struct supervisor_actions *actions)
{
    enum task_state before;
    do {
        before = s->task.supervisor.state;
        supervisor_step(&s->task.supervisor,
                        &(struct supervisor_event){.type = SUPERVISOR_TICK, .now_s = clock_now_s()},
                        actions);
        if (s->leadership.has_left ||
            (s->task.supervisor.state != before && !leadership_holds(&s->leadership)))
            return;
        for (uint32_t i = 0; i < actions->count; i++)
            actions_carry_out(s, &actions->list[i]);
    } while (s->task.supervisor.state != before);
}

static void close_parts(struct supervision *s)
{
    flush_close(&s->flush);
    signals_stop_listening(&s->signals);
    growth_close(&s->growth);
    if (s->leadership.has_left)
        keepers_leave(&s->task.keepers);
    keepers_close(&s->task.keepers);
    child_kill_below(NULL, NULL, kill_limit_s);
    if (!s->leadership.has_left)
        last_step_commit(&s->task);
    leadership_close(&s->leadership);
    mpirun_close(&s->standby);
    mpirun_close(&s->mpirun);
    watch_end(&s->task.watch);
    watch_end(&s->next_watch);
    if (s->parting.unconfirmed[0])
        task_show_message(&s->task, MESSAGE(HOST_UNCONFIRMED, "%s", s->parting.unconfirmed));
    if (!s->leadership.has_left)
        prometheus_write(s->task.settings->rundir,
                         *s->task.result->state ? s->task.result->state : NULL);
    rundir_write_kept(s->task.settings->rundir, NULL);
    request_queue_close(&s->task.requests);
    board_close(&s->task.board);
    health_close(&s->health);
    lost_hosts_close(&s->lost_hosts);
    script_news_close(&s->cause.script);
    rank_ends_clear(&s->cause.ends);
    program_end_close(&s->cause.program_end);
    signals_close(&s->signals);
    monitor_close(&s->monitor);
    plain_close(&s->plain);
    job_step_close(&s->job_step);
    s->task.settings->allotment->daemon_agent = NULL;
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
    s->task.settings = settings;
    s->task.result = result;
    s->task.end_time_s = settings->end_time_s;
    s->task.places = &settings->allotment->places;
    s->task.incarnation = settings->incarnation;
    s->task.starts.best_checkpoint = -1;
    s->signals.task = s->requests.task = s->joins.task = s->growth.task = s->leadership.task =
        s->job_step.task = s->plain.task = s->monitor.task = s->health.task = s->cause.task =
            s->flush.task = s->lost_hosts.task = s->cause.program_end.task = &s->task;
    s->plain.mpirun = s->monitor.mpirun = &s->mpirun;
    s->monitor.plain = &s->plain;
    s->health.monitor = s->cause.monitor = s->lost_hosts.monitor = s->cause.program_end.monitor =
        &s->monitor;
    s->cause.job_step = &s->job_step;
    s->cause.yield = &s->requests.yield;
    s->leadership.host_file = settings->hostfile;
    s->monitor.detector.listener.fd = s->task.watch.events_fd = s->next_watch.events_fd = -1;
    mpirun_init(&s->mpirun);
    mpirun_init(&s->standby);
    int code = open_parts(s, error);
    if (code != ONWARD_OK && onward_exit_code(code) != EXIT_USAGE && settings->job_step &&
        settings->job_step->may_run_plainly)
        snprintf(result->obstacle, sizeof result->obstacle, "%.500s", error->text);
    for (bool has_ticked = false;
         code == ONWARD_OK && s->task.supervisor.state != TASK_ENDED && !s->leadership.has_left;
         has_ticked = true) {
        if (has_ticked)
            observe(s);
        decide(s, actions);
    }
    close_parts(s);
    result->has_moved = s->leadership.has_left;
    if (s->task.error.code != ONWARD_OK && !result->has_moved)
        code = (*error = s->task.error).code;
    result->seconds = clock_now_s() - begin_s;
    result->status = s->task.watch.status;
    result->incarnation = s->task.incarnation;
    free(actions);
    free(s);
    return code;
}
