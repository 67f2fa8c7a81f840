/* discovery.c - see discovery.h. python/onward/task.py has the module's side. */
#include "cli/verbs/discovery.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/say.h"
#include "host/setup/stored_input.h"
#include "launch/programs/python_use.h"
#include "store/io/file.h"
#include "store/rundir/rundir_request.h"

static const char note_variable[] = "ONWARD_DISCOVERY";
static const double look_pause_s = 0.25;

/* onward run --task NAME -x ONWARD_RELAY=yes, and then the user's words */
enum { ADDED_WORDS = 5, TASK_WORD = 3 };

static struct {
    char **arguments, **environment;
    sigset_t blocked;
    char directory[PATH_MAX], base[PATH_MAX], run[PATH_MAX], note[PATH_MAX];
    double next_look_s;
    bool is_stopping;
} start;

bool discovery_is_recorded(const struct launch_options *options, const char *task)
{
    char base[PATH_MAX];
    struct rundir *rundir = NULL;
    struct task_record record;
    bool is_recorded = false;
    if (rundir_base(options->directory, base, sizeof base, NULL) == ONWARD_OK &&
        rundir_open(base, task, NULL, &rundir, NULL) == ONWARD_OK &&
        rundir_read_task(rundir, &record, NULL) == ONWARD_OK) {
        for (uint32_t i = 0; i < record.mpirun.count; i++)
            is_recorded |= strcmp(record.mpirun.words[i], PYTHON_IS_RESIDENT) == 0;
        task_record_clear(&record);
    }
    rundir_close(rundir);
    return is_recorded;
}

void discovery_note_start(int argc, char **argv)
{
    const char *const first[] = {"onward", "run", "--task", "", "-x", PYTHON_IS_RESIDENT};
    size_t count = 0;
    unsetenv(note_variable);
    while (environ[count])
        count++;
    start.environment = calloc(count + 1, sizeof *start.environment);
    if (start.environment && getcwd(start.directory, sizeof start.directory))
        start.arguments = calloc((size_t)argc + ADDED_WORDS + 1, sizeof *start.arguments);
    if (!start.arguments)
        return;
    memcpy(start.environment, environ, count * sizeof *environ);
    memcpy(start.arguments + ADDED_WORDS, argv, (size_t)argc * sizeof *argv);
    memcpy(start.arguments, first, sizeof first);
    sigprocmask(SIG_SETMASK, NULL, &start.blocked);
}

static void look(void *context, struct display *display)
{
    struct run_request request = {.request = "stop", .by = "the module onward"};
    struct rundir *rundir = NULL;
    (void)context, (void)display;
    if (start.is_stopping || clock_now_s() < start.next_look_s)
        return;
    start.next_look_s = clock_now_s() + look_pause_s;
    start.is_stopping =
        access(start.note, F_OK) == 0 &&
        rundir_open(start.base, start.arguments[TASK_WORD], NULL, &rundir, NULL) == ONWARD_OK &&
        rundir_put_request(rundir, &request, NULL) == ONWARD_OK;
    rundir_close(rundir);
}

static int start_anew(void *context, int exit_code)
{
    char self[PATH_MAX];
    const char *input = getenv(INPUT_VARIABLE);
    (void)context;
    if (!start.is_stopping)
        return exit_code;
    say("the program uses the Python module, so it begins anew outside of MPI; -x %s says that "
        "at once",
        PYTHON_IS_RESIDENT);
    if ((!input || freopen(input, "r", stdin)) && chdir(start.directory) == 0 &&
        realpath("/proc/self/exe", self)) {
        file_remove_tree(start.run);
        fflush(NULL);
        sigprocmask(SIG_SETMASK, &start.blocked, NULL);
        execve(self, start.arguments, start.environment);
    }
    say("onward cannot execute itself again: %m");
    return 1;
}

void discovery_watch(struct launch_options *options, const char *task)
{
    if (!start.arguments ||
        rundir_base(options->directory, start.base, sizeof start.base, NULL) != ONWARD_OK ||
        file_join(start.run, sizeof start.run, start.base, task, NULL) != ONWARD_OK ||
        file_join(start.note, sizeof start.note, start.run, "uses-module", NULL) != ONWARD_OK ||
        access(start.run, F_OK) == 0)
        return;
    start.arguments[TASK_WORD] = (char *)task;
    setenv(note_variable, start.note, 1);
    python_show_module();
    options->hooks.look = look;
    options->hooks.conclude = start_anew;
}
