/* detector.c - receives heartbeats, kills silent or hanging members, and logs each kill. */
#include "launch/detect/detector.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/message.h"
#include "base/process/descendants.h"
#include "base/say.h"
#include "core/place.h"
#include "launch/detect/finding_text.h"
#include "launch/detect/unheard.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

enum { MAX_BEATS_AT_ONCE = 65536, WARNING_BYTES = 256 };

/* A member sends eight heartbeats per detect_s, or at least two if detect_s is very short. */
static const double unheard_detections = 2;
static const double told_end_s = 0.2, end_look_s = 0.002, question_look_s = 0.5;

static void take_notice(void *context, const struct notice *notice)
{
    struct detector *detector = context;
    exits_take(&detector->exits, notice, clock_now_s());
}

enum kill_result { KILL_DONE, KILL_GONE, KILL_HELD, KILL_FAILED };

int detector_open(struct detector *detector, const struct detector_settings *settings,
                  struct error *error)
{
    char host[BEAT_HOST_BYTES] = "", number[32];
    gethostname(host, sizeof host - 1);
    detector->settings = *settings;
    detector->listener.fd = -1;
    detector->beats = beats_create(&(struct beats_settings){
        .detect_s = settings->detect_s, .hang_s = settings->hang_s, .host = host});
    detector->links = link_watch_create(
        &(struct link_watch_settings){settings->keepers, detector->beats, settings->detect_s,
                                      settings->accuse, settings->leave_out, settings->context});
    if (!detector->beats || !detector->links)
        return error_set(error, ONWARD_ERR_MEMORY, "failure detector: out of memory");
    snprintf(number, sizeof number, "%.6g", settings->detect_s);
    setenv("ONWARD_DETECT_S", number, 1);
    detector->listener.take_notice = take_notice;
    detector->listener.context = detector;
    return listen_open(&detector->listener, settings->peer, error);
}

void detector_begin(struct detector *detector, int64_t incarnation)
{
    beats_begin(detector->beats, incarnation);
    stacks_forget_processes(&detector->stacks);
    link_watch_begin(detector->links, incarnation);
    exits_begin(&detector->exits, incarnation);
    detector->culprit = (struct process_exit){.ended_s = 0};
    detector->is_stuck = false;
    detector->incarnation = incarnation;
    detector->heard_s = detector->unheard_s = 0;
    json_decref(detector->unheard);
    detector->unheard = json_object();
}

/* Returns the time up to which all heartbeats have been read. */
static double hear(struct detector *detector)
{
    struct beat beat;
    int budget = MAX_BEATS_AT_ONCE;
    double now_s = clock_now_s();
    if (detector->heard_s > 0)
        beats_excuse(detector->beats, now_s - detector->heard_s, now_s);
    detector->heard_s = now_s;
    while (listen_take(&detector->listener, &budget, &beat))
        beats_take(detector->beats, &beat, now_s);
    return now_s;
}

/* A process that a debugger holds ('t') is silent for a good reason. */
static enum kill_result kill_here(pid_t pid)
{
    char state = processes_state_below(pid);
    if (state == 0)
        return KILL_GONE;
    if (state == 't')
        return KILL_HELD;
    return kill(pid, SIGKILL) == 0 ? KILL_DONE : KILL_FAILED;
}

static enum kill_result kill_found(const struct detector *detector,
                                   const struct beats_finding *finding)
{
    const struct detector_settings *settings = &detector->settings;
    if (finding->is_local)
        return kill_here(finding->pid);
    const struct places *places = settings->keepers->places;
    const struct place *place = places_find(places, finding->host);
    return place && keepers_kill(settings->keepers, (uint32_t)(place - places->list), finding->pid)
               ? KILL_DONE
               : KILL_FAILED;
}

/* Releases `extra`. */
static void log_warning(const struct detector *detector, const struct run_status *status,
                        json_t *extra)
{
    rundir_event(detector->settings.rundir, "warning", status->epoch, status->step, extra, NULL);
    json_decref(extra);
}

static void warn(const struct detector *detector, const struct run_status *status, const char *text)
{
    log_warning(detector, status, json_pack("{s:s}", "text", text));
}

static json_t *fetch_stacks(struct detector *detector, const struct beats_finding *only)
{
    return stacks_fetch(&detector->stacks, detector->settings.keepers, detector->beats, only);
}

/* The controller may log the loss before this warning, so the log cannot explain the loss. */
static void tell_kill(const struct detector *detector, const struct run_status *status,
                      const struct beats_finding *finding, const char *what, json_t *stacks)
{
    if (finding->kind == BEATS_HANG && !finding->is_common)
        detector->settings.note_hang(detector->settings.context, finding->member);
    stacks_add_sources(stacks);
    log_warning(detector, status,
                json_pack("{s:s+, s:i, s:O*, s:o*}", "text", what, " and was killed", "pid",
                          finding->pid, "stacks", stacks, "end", finding_encode_end(finding)));
}

/* Returns the member's MPI process, which sends its heartbeats and whose exit is reported. */
static int64_t process_of(const struct run_member *member)
{
    return member->relay_pid > 0 ? member->relay_pid : member->pid;
}

/* The roster shows whether others wait for the process; heartbeats cannot. A member may die before
 * a heartbeat identifies it, and a spawned process may not be a member yet. */
static bool find_in_roster(const struct detector *detector, const char *host, int32_t pid,
                           struct run_member *found)
{
    struct run_members members;
    *found = (struct run_member){.rank = -1};
    if (rundir_read_members(detector->settings.rundir, &members, NULL) == ONWARD_OK)
        for (uint32_t i = 0; i < members.count && found->member == 0; i++)
            if (process_of(&members.list[i]) == pid && place_same_host(members.list[i].host, host))
                *found = members.list[i];
    run_members_clear(&members);
    return found->member != 0;
}

static bool is_member(const struct detector *detector, const struct beats_finding *finding)
{
    struct run_member member;
    return finding->member != 0 || find_in_roster(detector, finding->host, finding->pid, &member);
}

/* Returns NULL if the process still runs or its exit was not reported. */
static const struct process_exit *find_end(const struct detector *detector,
                                           const struct beats_finding *finding)
{
    return exits_find(&detector->exits, finding->host, finding->pid);
}

/* Returns true if the others wait in vain for a process that is gone. MPI does report a death by
 * signal, but workers learn of it only after their step, which may take minutes. */
static bool is_missed(const struct detector *detector, const struct beats_finding *finding)
{
    double now_s = clock_now_s();
    const struct process_exit *end = find_end(detector, finding);
    if (end && end->notice.signal && beats_workers_work(detector->beats, now_s))
        return false;
    return finding->again && is_member(detector, finding) &&
           (beats_is_overdue(detector->beats, finding->index, now_s) ||
            beats_are_settled(detector->beats, now_s));
}

/* Returns true, and fills cause, if killing the process does not resolve the finding. */
static bool is_beyond_help(const struct detector *detector, const struct beats_finding *finding,
                           enum kill_result result, const char *what, char *cause,
                           size_t cause_bytes)
{
    bool stays = result == KILL_FAILED || (result == KILL_DONE && finding->again);
    bool is_unnoticed = result == KILL_GONE && is_missed(detector, finding);
    if (stays)
        snprintf(cause, cause_bytes, "%s and could not be killed", what);
    else if (is_unnoticed)
        snprintf(cause, cause_bytes, "process %d on host %s is gone, and MPI did not notice",
                 finding->pid, finding->host);
    return stays || is_unnoticed;
}

/* The supervisor finds a lost host by its keeper, and tells the members. They notice that only when
 * they come back from their step. */
static bool leaves_to_mpi(const struct detector *detector, const struct beats_finding *finding)
{
    return finding->kind == BEATS_SILENT_HOST && detector->settings.outlives_hosts &&
           (!finding->again || beats_workers_work(detector->beats, clock_now_s()));
}

/* Releases the stacks. */
static void tell_hang_of_all(const struct detector *detector, const struct run_status *status,
                             const struct beats_finding *finding, const char *what, json_t *stacks)
{
    stacks_add_sources(stacks);
    log_warning(detector, status,
                json_pack("{s:s, s:o*, s:o*}", "text", what, "stacks", stacks, "end",
                          finding_encode_end(finding)));
}

bool detector_tell_idle(struct detector *detector, const struct run_status *status, double limit_s,
                        char *cause, size_t cause_bytes)
{
    const struct beats_finding finding = {.kind = BEATS_STUCK, .limit_s = limit_s};
    json_t *stacks = fetch_stacks(detector, NULL);
    detector->is_stuck = !stacks_show_debugger(stacks);
    if (detector->is_stuck) {
        finding_describe(&finding, limit_s, cause, cause_bytes);
        tell_hang_of_all(detector, status, &finding, cause, json_incref(stacks));
    }
    json_decref(stacks);
    return detector->is_stuck;
}

/* Returns false, and fills cause, if only a restart of mpirun can resolve the finding. */
static bool deal_with(struct detector *detector, const struct beats_finding *finding,
                      const struct run_status *status, char *cause, size_t cause_bytes)
{
    char what[WARNING_BYTES];
    finding_describe(finding, detector->settings.hang_s, what, sizeof what);
    detector->is_stuck = finding->kind == BEATS_STUCK;
    bool is_of_all = detector->is_stuck || finding->kind == BEATS_STANDSTILL;
    if (is_of_all)
        tell_hang_of_all(detector, status, finding, what, fetch_stacks(detector, NULL));
    if (finding->kind == BEATS_SILENT_HOST || is_of_all) {
        snprintf(cause, cause_bytes, "%s", what);
        return false;
    }
    json_t *stacks = finding->kind == BEATS_HANG ? fetch_stacks(detector, finding) : NULL;
    enum kill_result result =
        find_end(detector, finding) ? KILL_GONE : kill_found(detector, finding);
    if (result == KILL_DONE && !finding->again)
        tell_kill(detector, status, finding, what, stacks);
    json_decref(stacks);
    if (is_beyond_help(detector, finding, result, what, cause, cause_bytes))
        return false;
    if (result == KILL_GONE && finding->again && !is_member(detector, finding))
        beats_forget(detector->beats, finding->index);
    else if (result == KILL_HELD)
        beats_defer(detector->beats, finding->index, clock_now_s());
    else if (result == KILL_GONE)
        beats_missing(detector->beats, finding->index, clock_now_s());
    else
        beats_killed(detector->beats, finding->index, clock_now_s());
    return true;
}

/* If heartbeats arrive from a host, they must arrive from all its members. An unheard member there
 * never got as far as its first heartbeat. */
static void expect_members(struct detector *detector, const struct run_members *members)
{
    for (uint32_t i = 0; i < members->count; i++) {
        const struct run_member *member = &members->list[i];
        if (beats_heard(detector->beats, member->host))
            beats_expect(detector->beats, member->host, (int32_t)process_of(member), members->epoch,
                         clock_now_s());
    }
}

/* Warns of hosts whose heartbeats never arrive, because a silent member cannot be detected there.
 * The check reads the members from a file, so it does not run in every turn. */
static void look_for_unheard(struct detector *detector, const struct run_status *status)
{
    char hosts[UNHEARD_BYTES], text[UNHEARD_BYTES + 128];
    struct run_members members;
    if (detector->unheard_s == 0 || clock_now_s() < detector->unheard_s)
        return;
    detector->unheard_s = 0;
    int code = rundir_read_members(detector->settings.rundir, &members, NULL);
    hear(detector); /* Every member in the file has sent a heartbeat by now. */
    bool is_current = code == ONWARD_OK && members.incarnation == detector->incarnation;
    if (is_current &&
        unheard_hosts(&members, detector->beats, detector->unheard, hosts, sizeof hosts) > 0) {
        snprintf(text, sizeof text,
                 "no heartbeats come from %s (a firewall between the hosts?): %s that stops "
                 "there will not be found",
                 hosts, message_text(MESSAGE_A_MEMBER));
        warn(detector, status, text);
    }
    if (is_current)
        expect_members(detector, &members);
    run_members_clear(&members);
}

/* The controller logs only the losses that MPI reports. The launcher logs this loss because MPI
 * missed it. */
static void tell_loss(const struct detector *detector, const struct run_status *status,
                      const struct run_member *member)
{
    int64_t step = beats_newest_step(detector->beats);
    json_t *extra =
        json_pack("{s:I, s:i, s:s, s:I}", "member", (json_int_t)member->member, "rank",
                  (int)member->rank, "host", member->host, "pid", (json_int_t)process_of(member));
    rundir_event(detector->settings.rundir, "lost", status->epoch,
                 step > status->step ? step : status->step, extra, NULL);
    json_decref(extra);
}

void detector_tell_first_loss(struct detector *detector, const struct run_status *status,
                              int exit_status)
{
    struct run_member member = {.rank = -1};
    const struct process_exit *first = exits_cause(&detector->exits, exit_status);
    if (first && !first->is_settled &&
        find_in_roster(detector, first->notice.host, first->notice.pid, &member))
        tell_loss(detector, status, &member);
}

/* Returns true, and fills cause, if the members wait for a process that has ended. They never wait
 * for a process that left cleanly, or that was spawned and never joined. */
static bool is_waited_for(struct detector *detector, const struct run_status *status, char *cause,
                          size_t cause_bytes)
{
    struct process_exit *process;
    while ((process = exits_unnoticed(&detector->exits, detector->beats,
                                      detector->settings.detect_s, clock_now_s())) != NULL) {
        struct run_member member = {.rank = -1};
        int64_t epoch = beats_epoch(detector->beats);
        epoch = epoch < status->epoch && status->epoch > 0 ? status->epoch : epoch;
        bool is_member = epoch > 0 && find_in_roster(detector, process->notice.host,
                                                     process->notice.pid, &member);
        process->is_settled = true;
        if (epoch > 0 && !is_member && process->notice.request == NOTICE_NO_REQUEST)
            continue;
        if (is_member && process->notice.request != NOTICE_REPEAT)
            tell_loss(detector, status, &member);
        detector->culprit = *process;
        exits_describe(process, member.rank, epoch, cause, cause_bytes);
        return true;
    }
    return false;
}

/* Reports how a spawned process died before joining. The controller knows only that it did not
 * arrive. */
static void tell_newcomers(struct detector *detector, const struct run_status *status)
{
    char how[WARNING_BYTES], text[WARNING_BYTES + 32];
    for (uint32_t i = 0; i < detector->exits.count; i++) {
        struct process_exit *process = &detector->exits.list[i];
        const struct notice *notice = &process->notice;
        bool is_failure = notice->signal != 0 ||
                          (notice->exit_status != 0 && notice->exit_status != EXIT_RESUMABLE);
        if (process->ended_s == 0 || process->is_told)
            continue;
        process->is_told = true;
        if (notice->rank >= 0 || !is_failure ||
            beats_is_accounted(detector->beats, notice->host, notice->pid) ||
            beats_is_lost(detector->beats, notice->host, notice->pid) ||
            find_in_roster(detector, notice->host, notice->pid, &(struct run_member){.rank = -1}))
            continue;
        exits_describe(process, -1, 1, how, sizeof how);
        snprintf(text, sizeof text, "%s before it had joined", how);
        warn(detector, status, text);
    }
}

/* A slow step is allowed, but the user gets a warning. */
static void tell_late(struct detector *detector, const struct run_status *status)
{
    char text[WARNING_BYTES + 64];
    struct beats_finding late = beats_find_late(detector->beats, clock_now_s());
    if (late.kind == BEATS_NOTHING)
        return;
    finding_describe_late(&late, detector->settings.hang_s, text, sizeof text);
    log_warning(detector, status, json_pack("{s:s, s:b}", "text", text, "late", true));
}

/* Answers `onward stacks'. The question stays if the answer cannot be written. */
static void answer_for_stacks(struct detector *detector)
{
    char path[PATH_MAX];
    const char *run = rundir_path(detector->settings.rundir);
    if (clock_now_s() < detector->question_s)
        return;
    detector->question_s = clock_now_s() + question_look_s;
    if (file_join(path, sizeof path, run, STACKS_QUESTION, NULL) != ONWARD_OK ||
        access(path, F_OK) != 0)
        return;
    json_t *groups = fetch_stacks(detector, NULL);
    stacks_add_sources(groups);
    if (run_file_save(run, STACKS_ANSWER, json_pack("{s:o}", "groups", groups), NULL) == ONWARD_OK)
        unlink(path);
}

bool detector_look(struct detector *detector, const struct run_status *status, char *cause,
                   size_t cause_bytes)
{
    answer_for_stacks(detector);
    hear(detector);
    if (detector->settings.hears_nobody) /* the ranks' ends are judged elsewhere (plain.h) */
        return false;
    if (is_waited_for(detector, status, cause, cause_bytes) ||
        link_watch_look(detector->links, cause, cause_bytes))
        return true;
    look_for_unheard(detector, status);
    tell_newcomers(detector, status);
    tell_late(detector, status);
    for (int i = 0; i < BEATS_MAX_MEMBERS; i++) { /* each finding is dealt with once */
        /* Listen again each time, because a kill on another host takes a while. */
        double now_s = hear(detector);
        struct beats_finding finding = beats_find(detector->beats, now_s);
        if (finding.kind == BEATS_NOTHING)
            return false;
        if (finding.kind == BEATS_SILENT_HOST &&
            detector->settings.is_alive(detector->settings.context, finding.host))
            finding.kind = BEATS_SILENT;
        if (finding.kind == BEATS_SILENT_HOST && !is_member(detector, &finding))
            beats_forget(detector->beats, finding.index); /* a newcomer, which nobody waits for */
        else if (leaves_to_mpi(detector, &finding))
            beats_host_missing(detector->beats, finding.host, now_s);
        else if (!deal_with(detector, &finding, status, cause, cause_bytes))
            return true;
    }
    return false;
}

void detector_take_message(struct detector *detector, uint32_t host, const json_t *message)
{
    if (json_object_get(message, "stack"))
        stacks_take(&detector->stacks, host, message);
    else if (json_object_get(message, "unanswered"))
        link_watch_take(detector->links, host, message);
}

void detector_take_processes(struct detector *detector, const json_t *call)
{
    stacks_take_processes(&detector->stacks, call);
    beats_note_several_ranks(detector->beats);
}

void detector_listen(struct detector *detector)
{
    hear(detector);
}

/* A dead host sends no exit notices, so all its lost processes share one wait. The wait ends when
 * mpirun exits, so that it does not delay the restart. */
const struct process_exit *detector_await_end(struct detector *detector, const char *host,
                                              int64_t pid, struct child *mpirun)
{
    double now_s = hear(detector);
    double deadline_s = now_s - detector->untold_s < told_end_s ? now_s : now_s + told_end_s;
    while (exits_awaits(&detector->exits, host, pid) && now_s < deadline_s && !mpirun->ended) {
        sleep_s(end_look_s);
        child_await(mpirun, 0);
        now_s = hear(detector);
    }
    if (exits_awaits(&detector->exits, host, pid))
        detector->untold_s = now_s;
    return exits_find(&detector->exits, host, pid);
}

void detector_event(struct detector *detector, const json_t *event)
{
    const char *name = json_string_value(json_object_get(event, "event"));
    json_int_t member = json_integer_value(json_object_get(event, "member"));
    const char *host = json_string_value(json_object_get(event, "host"));
    if (name && strcmp(name, "epoch") == 0 && !detector->settings.hears_nobody)
        detector->unheard_s = clock_now_s() + unheard_detections * detector->settings.detect_s;
    bool relay_lives = json_object_get(event, "relay_pid") != NULL;
    if (name && strcmp(name, "lost") == 0 && !relay_lives && member > 0 && member <= UINT32_MAX)
        beats_lost(detector->beats, (uint32_t)member, host ? host : "",
                   json_integer_value(json_object_get(event, "pid")));
}

void detector_close(struct detector *detector)
{
    listen_close(&detector->listener);
    stacks_forget_processes(&detector->stacks);
    exits_clear(&detector->exits);
    link_watch_destroy(detector->links);
    detector->links = NULL;
    beats_destroy(detector->beats);
    json_decref(detector->unheard);
    detector->beats = NULL;
    detector->unheard = NULL;
}
