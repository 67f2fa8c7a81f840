/* detach.c - see detach.h. */
#include "cli/start/detach.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/process/child.h"
#include "base/say.h"
#include "host/keeper/succession.h"

static const double look_s = 0.02;

struct caller {
    int socket; /* -1 once the caller has been told */
    struct launch_hooks hooks;
};

static void tell_caller(void *context, struct display *display)
{
    struct caller *caller = context;
    if (caller->socket >= 0) {
        send(caller->socket, "", 1, MSG_NOSIGNAL); /* The caller may have been interrupted. */
        close(caller->socket);
        caller->socket = -1;
    }
    if (caller->hooks.look)
        caller->hooks.look(caller->hooks.look_context, display);
}

/* The launcher's own limits bound this wait. */
static int await_start(struct child launcher, const char *task, int log, off_t offset)
{
    char bytes[BUFSIZ];
    while (!launcher.ended) {
        child_await(&launcher, look_s);
        if (recv(launcher.input, bytes, 1, MSG_DONTWAIT) != 1)
            continue;
        say("task %s has started; `onward attach %s' follows it", task, task);
        puts(task);
        return finish_output(0);
    }
    for (ssize_t got; (got = pread(log, bytes, sizeof bytes, offset)) > 0; offset += got)
        fwrite(bytes, 1, (size_t)got, stderr);
    return child_exit_code(launcher.status);
}

/* The lock of the run directory belongs to its open file, so the new process keeps it. */
int detach_launcher(const struct rundir *rundir, const char *task, struct launch_hooks *hooks,
                    struct error *error)
{
    static struct caller caller;
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, rundir_path(rundir), LAUNCHER_LOG, error);
    if (code != ONWARD_OK)
        return code;
    int log = open(path, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0644);
    if (log < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "--detach: %s", path);
    off_t offset = lseek(log, 0, SEEK_END);
    fflush(NULL);
    struct child launcher;
    pid_t pid = child_fork(&launcher);
    caller.socket = launcher.input;
    if (pid > 0)
        _exit(await_start(launcher, task, log, offset));
    if (pid < 0 || setsid() < 0 || dup2(log, STDOUT_FILENO) < 0 || dup2(log, STDERR_FILENO) < 0 ||
        (isatty(STDIN_FILENO) && !freopen("/dev/null", "r", stdin)))
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "--detach: no process of its own");
    close(log);
    caller.hooks = *hooks;
    hooks->look = tell_caller;
    hooks->look_context = &caller;
    return code;
}
