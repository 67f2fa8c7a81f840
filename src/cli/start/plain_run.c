/* plain_run.c - see plain_run.h. */
#include "cli/start/plain_run.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/process/child.h"
#include "base/recipe_notes.h"
#include "base/sandbox.h"
#include "base/say.h"
#include "cli/base/options.h"
#include "launch/batch/batch.h"
#include "launch/batch/job_script.h"
#include "launch/job_step/step_record.h"
#include "store/rundir/rundir_completion.h"

enum { NOT_EXECUTED = 126 }; /* as in a shell */

static struct {
    struct texts variables;
    char directory[PATH_MAX]; /* "": it has no name any more */
    sigset_t blocked, ignored;
    struct rlimit descriptors;
} inherited;

void plain_run_prepare(void)
{
    struct sigaction action;
    texts_add_all(&inherited.variables, environ);
    if (!getcwd(inherited.directory, sizeof inherited.directory))
        *inherited.directory = '\0';
    sigprocmask(SIG_BLOCK, NULL, &inherited.blocked);
    sigemptyset(&inherited.ignored);
    for (int number = 1; number < NSIG; number++)
        if (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
            sigaddset(&inherited.ignored, number);
    if (inherited.variables.lacks_memory || getrlimit(RLIMIT_NOFILE, &inherited.descriptors) != 0)
        options_refuse("the command's environment cannot be noted: %m");
}

/* Only onward keeps the command of a drill from the user's files. */
bool plain_run_is_wanted(void)
{
    const char *value = getenv("ONWARD_OFF");
    return value && *value && strcmp(value, "0") != 0 && !getenv(SANDBOX_VARIABLE);
}

static bool is_missing(const char *folder, const char *name)
{
    char path[PATH_MAX];
    return file_join(path, sizeof path, folder, name, NULL) == ONWARD_OK &&
           access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR);
}

static bool is_idle_and_empty(const char *base, const char *task)
{
    struct rundir *rundir = NULL;
    bool is_owned = true, is_complete = true;
    if (rundir_open(base, task, NULL, &rundir, NULL) != ONWARD_OK)
        return false;
    bool is_so = rundir_is_owned(rundir, &is_owned, NULL) == ONWARD_OK && !is_owned &&
                 rundir_read_completion(rundir, &(struct run_completion){0}, &is_complete, NULL) ==
                     ONWARD_OK &&
                 !is_complete && step_record_lacks_ranks(rundir_path(rundir)) &&
                 is_missing(rundir_path(rundir), RECIPE_FOLDER);
    rundir_close(rundir);
    return is_so;
}

/* A requeued job that cannot open its book may have its state on a file system that is away. */
bool plain_run_is_harmless(const struct launch_options *options, const char *task,
                           const struct job_line *line)
{
    char base[PATH_MAX];
    struct batch_job job;
    bool is_requeued = batch_now() && batch_now()->find_job(&job) && job.restarts > 0;
    if (getenv(SANDBOX_VARIABLE) || rundir_check_task(task, NULL) != ONWARD_OK ||
        (is_requeued && !*line->book.path))
        return false;
    if (!options->task && !line->book.continues && !line->has_same_words)
        return true; /* The name is new. */
    return rundir_base(options->directory, base, sizeof base, NULL) == ONWARD_OK &&
           (is_missing(base, task) || is_idle_and_empty(base, task));
}

/* A signal that onward has blocked so far takes effect last, as it would have on the command. */
int plain_run(char *const *command, const char *obstacle)
{
    char here[PATH_MAX];
    if (obstacle)
        say("warning: %.60s runs without onward, and nothing of it is saved: %s", command[0],
            obstacle);
    fflush(NULL);
    job_script_release();
    child_reap();
    static char *none[] = {NULL};
    environ = inherited.variables.at ? inherited.variables.at : none;
    for (int number = 1; number < NSIG; number++) /* SIGKILL and its like refuse. */
        signal(number, sigismember(&inherited.ignored, number) == 1 ? SIG_IGN : SIG_DFL);
    bool has_moved = getcwd(here, sizeof here) && strcmp(here, inherited.directory) != 0;
    if ((!has_moved || chdir(inherited.directory) == 0) &&
        setrlimit(RLIMIT_NOFILE, &inherited.descriptors) == 0 &&
        prctl(PR_SET_CHILD_SUBREAPER, 0) == 0 &&
        sigprocmask(SIG_SETMASK, &inherited.blocked, NULL) == 0)
        execvp(command[0], command);
    say("%.500s cannot be executed in %.400s: %m", command[0], inherited.directory);
    return NOT_EXECUTED;
}
