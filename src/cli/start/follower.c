/* follower.c - see follower.h. */
#include "cli/start/follower.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/say.h"
#include "base/signal_handler.h"
#include "cli/view/task_viewer.h"
#include "launch/follow/event.h"
#include "launch/follow/output.h"
#include "launch/follow/watch.h"
#include "store/rundir/lease.h"
#include "store/rundir/rundir_request.h"

enum { PATH_BYTES = PATH_MAX + 64, TAKEOVER_DETECTIONS = 4, LOOK_NS = 200000000 };

static const double least_takeover_s = 5, hearing_s = 3;

struct follower {
    struct rundir *rundir;
    struct task_viewer viewer;
    struct watch watch; /* of the incarnation whose log is shown */
    struct output output;
    off_t log_offset;
};

/* Opening the directory makes NFS forget that a name was missing. */
static const char *locate(const struct rundir *rundir, const char *name, char path[PATH_BYTES])
{
    snprintf(path, PATH_BYTES, "%s/logs", rundir_path(rundir));
    DIR *list = opendir(path);
    if (list)
        closedir(list);
    snprintf(path, PATH_BYTES, "%s/logs/%s", rundir_path(rundir), name);
    return path;
}

/* On a full disk the followers fall back on the status. */
static void write_exit(const struct rundir *rundir, int exit_code, bool is_heard)
{
    char path[PATH_BYTES], text[128];
    int64_t incarnation;
    if (rundir_newest_incarnation(rundir, &incarnation, NULL) != ONWARD_OK)
        return;
    snprintf(text, sizeof text, "{\"incarnation\":%" PRId64 ",\"exit_code\":%d,\"heard\":%d}\n",
             incarnation, exit_code, is_heard);
    file_replace_unsynced(locate(rundir, "exit.json", path), text, strlen(text), NULL, NULL);
}

/* Returns -1 unless the record is of the newest incarnation. */
static int read_exit(const struct rundir *rundir, const char *key)
{
    char path[PATH_BYTES];
    int64_t incarnation;
    json_t *root = json_load_file(locate(rundir, "exit.json", path), 0, NULL);
    bool is_newest = root && rundir_newest_incarnation(rundir, &incarnation, NULL) == ONWARD_OK &&
                     incarnation == event_number(root, "incarnation");
    int value = is_newest ? (int)event_number(root, key) : -1;
    json_decref(root);
    return value;
}

void follower_tell_exit(const struct rundir *rundir, int exit_code)
{
    write_exit(rundir, exit_code, false);
}

bool follower_knows_exit(const struct rundir *rundir)
{
    return read_exit(rundir, "exit_code") >= 0;
}

bool follower_has_heard(const struct rundir *rundir)
{
    for (double end_s = clock_now_s() + hearing_s; clock_now_s() < end_s; sleep_ns(LOOK_NS))
        if (read_exit(rundir, "heard") > 0)
            return true;
    return false;
}

/* A run directory that cannot be read counts like a launcher that is missing. */
bool follower_sees_launcher(const struct rundir *rundir, double *missed_s)
{
    struct run_status status;
    struct lease lease;
    bool is_owned = false;
    if (rundir_is_owned(rundir, &is_owned, NULL) == ONWARD_OK && is_owned) {
        *missed_s = 0;
        return true;
    }
    if (lease_read(rundir_path(rundir), &lease) && lease.state == LEASE_OVER)
        return false;
    if (*missed_s == 0)
        *missed_s = clock_now_s();
    double detect_s = rundir_read_status(rundir, &status, NULL) == ONWARD_OK ? status.detect_s : 0;
    return clock_now_s() - *missed_s < least_takeover_s + TAKEOVER_DETECTIONS * detect_s;
}

static void show_event(void *context, const json_t *event)
{
    struct follower *follower = context;
    follower->viewer.viewer.event(&follower->viewer, event,
                                  follower->watch.status.step_count >= RUNDIR_ENDLESS_STEPS, 0);
}

/* Files are opened for each look, because NFS shows another host's writes only then. */
static void show_log(struct follower *follower)
{
    char path[PATH_BYTES], name[48], bytes[OUTPUT_LINE_BYTES];
    snprintf(name, sizeof name, "mpirun.%" PRId64 ".log", follower->watch.incarnation);
    int fd = open(locate(follower->rundir, name, path), O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    for (ssize_t got; (got = pread(fd, bytes, sizeof bytes, follower->log_offset)) > 0;
         follower->log_offset += got)
        output_take(&follower->output, bytes, (size_t)got);
    close(fd);
}

static void show_news(struct follower *follower)
{
    struct watch *watch = &follower->watch;
    int64_t newest = 0;
    rundir_newest_incarnation(follower->rundir, &newest, NULL); /* The next look tries again. */
    for (show_log(follower); watch->incarnation < newest; show_log(follower)) {
        watch->incarnation++;
        follower->log_offset = 0;
    }
    watch_look(watch, show_event, follower);
    watch_end(watch);
    if (watch->seen && watch->status.exit_code < 0)
        follower->viewer.viewer.status(&follower->viewer, &watch->status);
    follower->viewer.viewer.turn(&follower->viewer);
}

static void ask_to_stop(struct rundir *rundir)
{
    struct run_request request = {.request = "stop", .by = RUNDIR_BY_FORMER_LAUNCHER};
    struct error error;
    if (rundir_put_request(rundir, &request, &error) == ONWARD_OK)
        say("asked the task to stop, with a checkpoint");
    else
        say_error(&error);
}

/* Returns the exit status. A task of an earlier release has only the status to tell it. */
static int conclude(const struct rundir *rundir, struct follower_settings settings)
{
    struct run_status status;
    int exit_code = read_exit(rundir, "exit_code");
    bool has_ended =
        rundir_read_status(rundir, &status, NULL) == ONWARD_OK && status.exit_code >= 0;
    if (exit_code >= 0 && settings.has_led)
        write_exit(rundir, exit_code, true);
    if (exit_code < 0)
        exit_code = has_ended ? (int)status.exit_code : EXIT_RESUMABLE;
    if (!has_ended)
        say("the task in %s has no launcher any more; `onward resume' goes on with it",
            rundir_path(rundir));
    else if (!settings.is_silent && (exit_code != 0 || !settings.is_quiet))
        say("task %s: %s at step %" PRId64 "%s%s", status.task, status.state, status.step,
            *status.text ? ": " : "", progress_reason(status.text, status.told));
    return exit_code;
}

int follower_run(struct rundir *rundir, struct follower_settings settings)
{
    static const int stopping[] = {SIGINT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2};
    static struct follower follower;
    sigset_t signals;
    double missed_s = 0;
    sigemptyset(&signals);
    for (size_t i = 0; settings.has_led && i < sizeof stopping / sizeof *stopping; i++)
        if (!signal_is_unwanted(stopping[i]))
            sigaddset(&signals, stopping[i]);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    follower.rundir = rundir;
    task_viewer_init(&follower.viewer, settings.is_quiet);
    struct task_record record = {.task = NULL};
    if (rundir_read_task(rundir, &record, NULL) == ONWARD_OK) {
        follower.viewer.has_ranks = task_kind_of(&record)->has_ranks;
        if (task_record_has_fixed_ranks(&record))
            task_viewer_tell_ranks(&follower.viewer, false);
    }
    task_record_clear(&record);
    output_init(&follower.output, &follower.viewer.viewer, STDOUT_FILENO, -1);
    watch_start(&follower.watch, rundir, settings.shown_incarnations + 1);
    for (bool runs = true, has_asked = false; runs;) {
        runs = !follower_knows_exit(rundir) && follower_sees_launcher(rundir, &missed_s);
        if (!settings.is_silent)
            show_news(&follower);
        int number = runs ? sigtimedwait(&signals, NULL, &(struct timespec){0, LOOK_NS}) : 0;
        if (number == SIGINT && has_asked)
            return 128 + SIGINT;
        if (number > 0 && !has_asked)
            ask_to_stop(rundir);
        has_asked |= number > 0;
    }
    watch_end(&follower.watch);
    output_end(&follower.output);
    task_viewer_end(&follower.viewer, &follower.watch.status);
    return conclude(rundir, settings);
}
