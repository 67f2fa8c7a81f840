/* runner_spawn.c - starts a command, and kills the runner's descendants.
 *
 * Thousands of starts a second need vfork. The child shares the runner's memory until exec, so it
 * may write only to its own stack and *problem. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/process/descendants.h"
#include "host/runner/runner_spawn.h"

enum { LOOK_NS = 2000000 };

/* Returns the first executable of that name in PATH, stored in `path`. Otherwise returns the name,
 * so that execvpe reports the error. Leaving the search to execvpe is slower: each miss costs a
 * twentieth of a short command's time. */
static const char *find_program(const char *name, char *path, size_t path_bytes)
{
    const char *next = strchr(name, '/') ? NULL : getenv("PATH");
    struct stat status;
    while (next && *next) {
        int length = (int)strcspn(next, ":");
        if (length == 0) /* an empty entry means the working directory */
            return name;
        int whole = snprintf(path, path_bytes, "%.*s/%s", length, next, name);
        if (whole > 0 && (size_t)whole < path_bytes && access(path, X_OK) == 0 &&
            stat(path, &status) == 0 && S_ISREG(status.st_mode))
            return path;
        next += length;
        next += *next == ':';
    }
    return name;
}

/* Executes the command in the child. getppid() detects a runner that died before PR_SET_PDEATHSIG
 * was set. */
static void become(const char *program, const struct runner_launch *launch, const int *fds,
                   pid_t runner, volatile int *problem)
{
    sigset_t none;
    sigemptyset(&none);
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() == runner && dup2(fds[0], STDIN_FILENO) >= 0 &&
        dup2(fds[1], STDOUT_FILENO) >= 0 && dup2(fds[2], STDERR_FILENO) >= 0 &&
        sigprocmask(SIG_SETMASK, &none, NULL) == 0)
        execvpe(program, launch->arguments, launch->environment);
    *problem = errno;
    _exit(127);
}

pid_t runner_spawn(const struct runner_launch *launch, int input, int output, int error_output,
                   int *problem)
{
    const int fds[] = {input, output, error_output};
    char path[RUNNER_PATH_BYTES];
    const char *program = find_program(launch->arguments[0], path, sizeof path);
    volatile int failed = 0;
    const pid_t runner = getpid();
    const pid_t pid = vfork();
    if (pid == 0)
        become(program, launch, fds, runner, &failed);
    *problem = pid < 0 ? errno : failed;
    if (pid > 0 && failed)
        waitpid(pid, NULL, 0);
    return pid > 0 && failed ? -1 : pid;
}

/* Whether any child is left, dead or alive. */
static bool has_children(void)
{
    siginfo_t info;
    return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0 || errno != ECHILD;
}

bool runner_has_background(void)
{
    struct process *list;
    bool found = false;
    pid_t pid;
    do /* reap zombies first, because they count as children */
        pid = waitpid(-1, NULL, WNOHANG);
    while (pid > 0);
    if (pid < 0)
        return false;
    pid_t session = getsid(0);
    int count = processes_below(&list);
    for (int i = 0; i < count && !found; i++)
        found = getsid(list[i].pid) == session;
    free(list);
    return found;
}

void runner_signal_groups(pid_t command, int signal)
{
    struct process *list;
    pid_t session = getsid(0), last = command;
    kill(-command, signal);
    int count = processes_below(&list);
    for (int i = 0; i < count; i++) {
        pid_t group = getpgid(list[i].pid);
        /* A group's processes are mostly adjacent, so `last` avoids most repeated signals. */
        if (group > 1 && group != command && group != last && getsid(list[i].pid) == session)
            kill(-group, signal);
        last = group;
    }
    free(list);
}

static void kill_once(void)
{
    struct process *list;
    int count = processes_below(&list);
    for (int i = 0; i < count; i++)
        kill(list[i].pid, SIGKILL);
    free(list);
}

bool runner_kill_below(double limit_s)
{
    int64_t deadline_ns = clock_ns() + duration_ns(limit_s);
    while (has_children()) {
        kill_once();
        while (waitpid(-1, NULL, WNOHANG) > 0)
            ;
        if (!has_children())
            return true;
        if (clock_ns() > deadline_ns)
            return false;
        sleep_ns(LOOK_NS);
    }
    return true;
}
