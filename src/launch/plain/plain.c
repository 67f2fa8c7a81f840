/* plain.c - see plain.h. */
#include "launch/plain/plain.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file_head.h"
#include "base/say.h"
#include "launch/mpirun/exit_status.h"
#include "launch/plain/restart_file.h"
#include "store/io/file.h"
#include "store/rundir/rundir_completion.h"
#include "store/rundir/rundir_request.h"

static const double warned_s = 10;
static const double look_every_s = 0.2, report_limit_s = 3, default_end_limit_s = 5;
/* A run of this length is not taken for stuck if no restart files exist. */
static const double long_run_s = 60;

/* How long the record of the end waits for room. If it is never written, a resume makes up for it.
 */
static double end_limit_s(const struct task *task)
{
    return task->settings->wait_s > 0 ? task->settings->wait_s : default_end_limit_s;
}

static int set(const char *name, const char *value, struct error *error)
{
    if (setenv(name, value, 1) == 0)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", name);
}

/* Leaves out the restart files that were there before the task. Their time is stored for a resume.
 */
static int exclude_older_files(struct plain *plain, struct error *error)
{
    struct restart_files *files = &plain->files;
    char path[PATH_MAX], newest[PATH_MAX], text[32];
    int code = file_join(path, sizeof path, rundir_path(plain->task->settings->rundir),
                         "restart-after", error);
    if (code == ONWARD_OK && file_head(path, text, sizeof text) > 0)
        files->after_ns = strtoll(text, NULL, 10);
    if (code != ONWARD_OK || plain->task->incarnation > 1 ||
        restart_file_pick(files, 0, newest, sizeof newest) == 0)
        return code;
    int64_t newest_ns = restart_file_newest_ns(files);
    if ((double)newest_ns / 1e9 > clock_since_1970_s()) {
        say("warning: %s is from before this task, but dated in the future: a restart may get it",
            newest);
        return ONWARD_OK;
    }
    say("warning: %s is from before this task: a restart gets only newer restart files", newest);
    files->after_ns = newest_ns;
    snprintf(text, sizeof text, "%lld\n", (long long)newest_ns);
    return file_replace(path, text, strlen(text), error);
}

int plain_open(struct plain *plain, struct error *error)
{
    char directory[PATH_MAX];
    plain->settings = plain->task->settings->plain;
    if (!plain->settings)
        return ONWARD_OK;
    if (plain->task->incarnation == 1 && access(plain->settings->done_file, F_OK) == 0)
        return error_set(error, ONWARD_ERR_INPUT,
                         "--done-file %s: is there already: expected none before the first start",
                         plain->settings->done_file);
    int code = file_join(directory, sizeof directory, rundir_path(plain->task->settings->rundir),
                         "restart", error);
    if (code == ONWARD_OK)
        code = file_make_directories(directory, error);
    if (code == ONWARD_OK)
        code = set("ONWARD_RESTART_DIR", directory, error);
    if (*plain->settings->restart_file)
        snprintf(plain->files.pattern, sizeof plain->files.pattern, "%s",
                 plain->settings->restart_file);
    else
        restart_file_all_in(directory, plain->files.pattern, sizeof plain->files.pattern);
    return code == ONWARD_OK ? exclude_older_files(plain, error) : code;
}

/* Nothing shows whether a program finds its restart files by itself, so the user has to say so. */
static bool may_begin_anew(const struct plain *plain, int64_t newest_ns)
{
    const struct plain_settings *settings = plain->settings;
    return plain->opened && newest_ns == 0 && !*settings->restart_file &&
           !*settings->restart_command && !*settings->done_file && !*settings->final_statuses;
}

void plain_close(struct plain *plain)
{
    if (plain->settings && restart_file_newest_ns(&plain->files) > plain->newest_ns)
        plain->task->result->has_restart_file = true;
    if (plain->settings && !plain->task->settings->job.repeats_blindly &&
        may_begin_anew(plain, restart_file_newest_ns(&plain->files)))
        plain->task->result->cannot_go_on = true;
    ranks_clear(&plain->ranks);
}

/* Chooses the command and the restart file. The loss of a host may truncate the newest file, so
 * each failed start falls back to the next older one. */
static int choose(struct plain *plain, int64_t incarnation, struct error *error)
{
    const struct plain_settings *settings = plain->settings;
    char file[PATH_MAX] = "";
    uint32_t dumps =
        incarnation > 1 ? restart_file_pick(&plain->files, plain->stale, file, sizeof file) : 0;
    bool found = dumps > 0;
    plain->has_older = dumps > plain->stale + 1;
    bool is_restart =
        incarnation > 1 && *settings->restart_command && (found || !*settings->restart_file);
    snprintf(plain->runs, sizeof plain->runs, found ? "%s (%.3900s)" : "%s",
             is_restart ? "the restart command" : "the program", file);
    int code = set("ONWARD_RESTART_FILE", file, error);
    if (code == ONWARD_OK)
        code = set("ONWARD_RESTART_CMD", is_restart ? settings->restart_command : "", error);
    return code;
}

int plain_prepare(struct plain *plain, int64_t incarnation, struct error *error)
{
    if (!plain->settings)
        return ONWARD_OK;
    ranks_clear(&plain->ranks);
    plain->opened = plain->stops = plain->no_room = false;
    plain->look_s = plain->read_s = plain->ended_s = 0;
    plain->files.rank_count = plain->task->settings->allotment->rank_count;
    plain->newest_ns = restart_file_newest_ns(&plain->files);
    restart_file_newest_sum(&plain->files, plain->newest_sum, sizeof plain->newest_sum);
    int code = ranks_init(&plain->ranks, plain->task->settings->allotment->rank_count, error);
    if (code == ONWARD_OK)
        code = ranks_directory(rundir_path(plain->task->settings->rundir), incarnation,
                               plain->directory, sizeof plain->directory, error);
    if (code == ONWARD_OK)
        code = file_make_directories(plain->directory, error);
    if (code != ONWARD_OK && rundir_may_recover(error))
        code = ONWARD_OK; /* The ranks still report through notices. */
    return code == ONWARD_OK ? choose(plain, incarnation, error) : code;
}

/* Returns the seconds that the task has run, including earlier incarnations. */
static int64_t run_s(const struct plain *plain)
{
    return plain->task->starts.best_step +
           (plain->opened ? (int64_t)(clock_now_s() - plain->opened_s) : 0);
}

static json_t *host_names(const struct places *places)
{
    json_t *names = json_object();
    for (uint32_t i = 0; i < places->count; i++)
        if (places->list[i].own_name[0])
            json_object_set_new(names, places->list[i].host.name,
                                json_string(places->list[i].own_name));
    return names;
}

static void write_members(struct plain *plain)
{
    const struct ranks *ranks = &plain->ranks;
    struct run_members members = {.epoch = 1, .count = ranks->count};
    members.list = calloc(ranks->count, sizeof *members.list);
    members.host_names = host_names(&plain->task->settings->allotment->places);
    for (uint32_t i = 0; members.list && i < ranks->count; i++) {
        struct run_member *member = &members.list[i];
        *member = (struct run_member){
            .member = i + 1, .rank = (int32_t)i, .pid = ranks->list[i].pid, .epoch = 1};
        snprintf(member->role, sizeof member->role, "worker");
        snprintf(member->host, sizeof member->host, "%s", ranks->list[i].host);
    }
    plain->members_unwritten = !members.list || rundir_write_members(plain->task->settings->rundir,
                                                                     &members, NULL) != ONWARD_OK;
    run_members_clear(&members);
}

static void write_status(struct plain *plain, const char *state, int exit_code, const char *text)
{
    struct task *task = plain->task;
    struct run_status status = {.incarnation = task->incarnation,
                                .epoch = 1,
                                .step = run_s(plain),
                                .step_count = RUNDIR_ENDLESS_STEPS,
                                .checkpoint_step = -1,
                                .workers = plain->ranks.count,
                                .members = plain->ranks.count,
                                .pace.eta_s = -1,
                                .stop_in_s = -1,
                                .detect_s = task->settings->detect_s,
                                .pid = getpid(),
                                .exit_code = exit_code};
    snprintf(status.state, sizeof status.state, "%s", state);
    snprintf(status.text, sizeof status.text, "%s", text);
    gethostname(status.host, sizeof status.host - 1);
    struct error error = {.errno_value = 0};
    int code = rundir_write_status(task->settings->rundir, &status, &error);
    if (code == ONWARD_OK && plain->members_unwritten)
        write_members(plain);
    plain->disk_errno = error.errno_value;
    task->watch.changed_s = clock_now_s(); /* A full disk must not look like a silent controller. */
}

static void tell(struct plain *plain, const char *event, json_t *extra)
{
    rundir_event(plain->task->settings->rundir, event, 1, run_s(plain), extra, NULL);
    json_decref(extra);
}

/* Returns an object that maps each host to its number of ranks. */
static json_t *ranks_of_hosts(const struct ranks *ranks)
{
    json_t *hosts = json_object();
    for (uint32_t i = 0; i < ranks->count; i++) {
        const char *host = ranks->list[i].host;
        json_int_t before = json_integer_value(json_object_get(hosts, host));
        json_object_set_new(hosts, host, json_integer(before + 1));
    }
    return hosts;
}

/* Logs the start of the program, once all ranks have begun. */
static void open_epoch(struct plain *plain)
{
    plain->opened = true;
    plain->opened_s = clock_now_s();
    write_members(plain);
    tell(plain, "start",
         json_pack("{s:s, s:i, s:s}", "program", "plain", "members", (int)plain->ranks.count,
                   "inject", ""));
    tell(plain, "epoch",
         json_pack("{s:i, s:o, s:s, s:f, s:i, s:I, s:s, s:s}", "workers", (int)plain->ranks.count,
                   "hosts", ranks_of_hosts(&plain->ranks), "cause", "start", "stall_s", 0.0,
                   "steps_lost", 0, "resume_step", (json_int_t)plain->task->starts.best_step,
                   "source", "program", "runs", plain->runs));
    write_status(plain, "running", -1, "");
}

/* mpirun forwards SIGUSR2 to all ranks (rank_main.c). A program that has not fully started has
 * nothing to save, so it gets no time to stop. */
static void ask_to_stop(struct plain *plain)
{
    if (plain->stops)
        return;
    plain->stops = true;
    plain->stop_deadline_s = clock_now_s() + (plain->opened ? plain->task->settings->stop_s : 0);
    int warning = plain->task->result->signal; /* The ranks have got it, and may be saving. */
    bool is_warned = plain->task->settings->job.requeues &&
                     (warning == SIGUSR1 || warning == SIGUSR2) &&
                     warning != batch_now()->limit_signal;
    plain->terminate_s = clock_now_s() + (is_warned ? warned_s : 0);
}

static void terminate_if_due(struct plain *plain)
{
    if (!plain->stops || clock_now_s() < plain->terminate_s)
        return;
    plain->terminate_s = INFINITY;
    if (plain->opened && plain->mpirun->child.pid > 0 && !plain->mpirun->child.ended)
        kill(plain->mpirun->child.pid, SIGUSR2);
}

static void take_requests(struct plain *plain)
{
    struct run_request request;
    while (task_take_request(plain->task, &request)) {
        bool accepted = !strcmp(request.request, "stop") || !strcmp(request.request, "restart");
        json_t *extra = json_pack("{s:s, s:s, s:s, s:b}", "request", request.request, "name",
                                  request.name, "by", request.by, "accepted", accepted);
        if (!accepted)
            json_object_set_new(extra, "reason",
                                json_string("the program does not use libonward: stop it, and "
                                            "resume it with other hosts or another -n"));
        tell(plain, "request", extra);
        if (accepted)
            ask_to_stop(plain);
    }
}

static bool is_done(const struct plain *plain)
{
    if (*plain->settings->done_file)
        return access(plain->settings->done_file, F_OK) == 0;
    bool ends_well = plain->mpirun->error_output.has_abort &&
                     mpirun_exited_with(plain->mpirun, 0) &&
                     !mpirun_lost_host(plain->mpirun); /* by MPI_Abort with the code 0 */
    return !plain->stops && (plain->ranks.succeeded == plain->ranks.count || ends_well);
}

static void complete(struct plain *plain)
{
    struct run_completion completion = {.incarnation = plain->task->incarnation,
                                        .epoch = 1,
                                        .step = run_s(plain),
                                        .seconds = clock_now_s() - plain->opened_s};
    struct error error = {.errno_value = 0};
    bool was_told = plain->no_room;
    int code = rundir_write_completion(plain->task->settings->rundir, &completion, &error);
    plain->no_room = code != ONWARD_OK && rundir_may_recover(&error);
    plain->disk_errno = error.errno_value;
    if (code != ONWARD_OK && !was_told)
        tell(plain, "warning", json_pack("{s:s}", "text", error.text));
    if (code != ONWARD_OK)
        return;
    tell(plain, "complete", json_pack("{s:s}", "text", ""));
    write_status(plain, "complete", 0, "");
}

static void stop(struct plain *plain)
{
    static const char text[] = "stopped as asked";
    tell(plain, "stopped", json_pack("{s:s}", "text", text));
    write_status(plain, "stopped", EXIT_RESUMABLE, text);
}

/* Handles the end of all ranks or of mpirun. Returns true if mpirun lingers. */
static bool conclude(struct plain *plain, bool is_gone)
{
    double now_s = clock_now_s();
    if (plain->ended_s == 0)
        plain->ended_s = now_s;
    if (is_done(plain))
        complete(plain);
    else if (plain->stops)
        stop(plain);
    else
        return !is_gone && now_s > plain->ended_s + plain->task->settings->settle_s;
    return false;
}

static void watch_time(struct plain *plain)
{
    double end_time_s = plain->task->end_time_s;
    if (end_time_s > 0 && (double)time(NULL) > end_time_s - plain->task->settings->stop_s)
        ask_to_stop(plain);
    terminate_if_due(plain);
    if (plain->stops && clock_now_s() > plain->stop_deadline_s) {
        mpirun_kill(plain->mpirun, 0);
        stop(plain);
    }
}

/* The notices supply the starts and exits that ranks could not write to the run directory. */
static void add_notices(struct plain *plain, const struct exits *exits)
{
    double now_s = clock_now_s(), since_1970_s = clock_since_1970_s();
    for (uint32_t i = 0; i < exits->count; i++) {
        const struct process_exit *process = &exits->list[i];
        const struct notice *notice = &process->notice;
        struct rank how = {.begun = true,
                           .ended = process->ended_s > 0,
                           .pid = notice->pid,
                           .exit_status = notice->exit_status,
                           .signal = notice->signal};
        how.ended_us = (int64_t)((since_1970_s - (now_s - process->ended_s)) * 1e6);
        snprintf(how.host, sizeof how.host, "%s", notice->host);
        if (notice->rank >= 0)
            ranks_add(&plain->ranks, (uint32_t)notice->rank, &how);
    }
}

bool plain_turn(struct plain *plain, const struct exits *exits, bool is_gone)
{
    double now_s = clock_now_s();
    if (!plain->settings || (now_s < plain->look_s && !is_gone))
        return false;
    plain->look_s = now_s + look_every_s;
    if (is_gone || now_s >= plain->read_s) { /* The files only make up for lost notices. */
        ranks_read(&plain->ranks, plain->directory, NULL); /* After an error a later turn reads. */
        plain->read_s = now_s + RANKS_READ_S_PER_HOST * plain->task->places->count;
    }
    add_notices(plain, exits);
    if (!plain->opened && plain->ranks.begun == plain->ranks.count)
        open_epoch(plain);
    take_requests(plain);
    if (is_gone || plain->ranks.ended == plain->ranks.count)
        return conclude(plain, is_gone);
    if (plain->opened)
        write_status(plain, "running", -1, "");
    watch_time(plain);
    return false;
}

bool plain_waits(const struct plain *plain)
{
    if (plain->settings && plain->no_room && !plain->task->result->signal)
        return clock_now_s() < plain->ended_s + end_limit_s(plain->task);
    return plain->settings && plain->ranks.ended < plain->ranks.count &&
           mpirun_exited_with(plain->mpirun, 0) && !mpirun_lost_host(plain->mpirun) &&
           clock_now_s() < plain->ended_s + report_limit_s;
}

bool plain_lacks_room(const struct plain *plain, char *text, size_t text_bytes)
{
    if (!plain->settings || !plain->no_room)
        return false;
    snprintf(text, text_bytes,
             "the program ended well, and %.400s cannot be written to record it: %s",
             rundir_path(plain->task->settings->rundir), strerror(plain->disk_errno));
    return true;
}

/* Many programs dump their state as they start. That is no progress. */
static bool has_rewritten_dump(const struct plain *plain)
{
    char sum[sizeof plain->newest_sum];
    restart_file_newest_sum(&plain->files, sum, sizeof sum);
    return *sum && !strcmp(sum, plain->newest_sum);
}

int64_t plain_account(struct plain *plain, double down_s, bool has_lost_host)
{
    int64_t newest_ns = restart_file_newest_ns(&plain->files);
    double seconds = plain->opened ? down_s - plain->opened_s : 0;
    bool is_new = newest_ns > plain->newest_ns && !has_rewritten_dump(plain);
    plain->task->result->has_restart_file |= is_new;
    /* A program that saves nothing and always fails late must run out of restarts. */
    plain->has_earned = is_new || has_lost_host || plain->ranks.first_bad < 0;
    if (is_new || (newest_ns == 0 && seconds >= long_run_s))
        plain->gained_s += seconds < 1 || !plain->has_earned ? 1 : (int64_t)seconds;
    int status = plain->status =
        has_lost_host ? 0 : exit_status_of(&plain->mpirun->child, &plain->ranks);
    bool has_aborted = status && plain->mpirun->error_output.has_abort;
    if (is_new)
        plain->is_dump_whole = has_aborted;
    /* A program that calls MPI_Abort would do so again, unless a crash has cut its restart file. */
    bool may_be_cut = plain->has_older && !plain->is_dump_whole;
    plain->lacks_restart_file = !has_aborted && may_begin_anew(plain, newest_ns);
    plain->is_final = (has_aborted && !is_new && !may_be_cut) || plain->lacks_restart_file ||
                      exit_status_is_listed(status, plain->settings->final_statuses);
    if (is_new)
        plain->stale = 0;
    else if (has_aborted || (!has_lost_host && plain->ranks.first_bad >= 0))
        plain->stale++;
    return plain->gained_s;
}
