/* runner_spawn.c - see runner_spawn.h. */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/process/child.h"
#include "base/process/descendants.h"
#include "host/runner/runner_spawn.h"
#include "host/setup/stored_input.h"

enum { LOOK_NS = 100000 };

pid_t runner_spawn(const struct runner_launch *launch, int output, int error_output, int *problem)
{
    int input = launch->input ? stored_input_open(launch->input) : CHILD_NULL;
    if (launch->input && input < 0) {
        *problem = errno;
        return -1;
    }
    const struct child_plan plan = {.arguments = launch->arguments,
                                    .environment = launch->environment,
                                    .input = input,
                                    .output = output,
                                    .error_output = error_output,
                                    .keeps_ignored_signals = true};
    struct child child;
    struct error error;
    *problem = child_launch(&child, &plan, &error) == ONWARD_OK ? 0 : error.errno_value;
    if (launch->input)
        close(input);
    return *problem ? -1 : child.pid;
}

/* Reaps the children that have ended. Unlike a scan of all processes, this check costs little. */
static bool has_children(void)
{
    pid_t pid;
    do
        pid = waitpid(-1, NULL, WNOHANG);
    while (pid > 0);
    return pid == 0;
}

bool runner_has_background(void)
{
    struct process *list;
    bool found = false;
    if (!has_children())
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

bool runner_kill_below(double limit_s)
{
    int64_t deadline_ns = clock_ns() + duration_ns(limit_s);
    while (has_children()) {
        if (clock_ns() > deadline_ns || !child_kill_below(NULL, NULL, limit_s))
            return false;
        sleep_ns(LOOK_NS);
    }
    return true;
}
