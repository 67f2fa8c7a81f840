/* notify.c - see notify.h. */
#include "launch/supervise/notify.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/portable.h"
#include "base/process/child.h"
#include "base/say.h"

/* The launcher sends each notification to the runner process as one such packet. */
struct message {
    char event[16], text[512], hosts[2048];
    int64_t step;
    int exit_code;
};

struct notify {
    pid_t pid;
    int socket; /* Notifications go out here, and a text comes back if a command fails. */
};

/* The runner is the process that runs the commands. */
struct runner {
    const char *command;
    char log[PATH_MAX];
    int socket;
    bool has_failed, is_over;
    struct message lost; /* Gathers lost hosts. lost.event is "" while there are none. */
    double due_s, told_s;
};

static void set_number(const char *name, int64_t value)
{
    char text[32];
    snprintf(text, sizeof text, "%lld", (long long)value);
    setenv(name, text, 1);
}

/* Never returns. ONWARD_INCARNATION is unset so that the command is not mistaken for a process of
 * the task. */
static void become_command(const struct runner *runner, const struct message *message)
{
    int log = open(runner->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
    int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    setsid();
    signal(SIGINT, SIG_DFL);
    signal(SIGTERM, SIG_DFL);
    signal(SIGHUP, SIG_DFL);
    signal(SIGPIPE, SIG_DFL);
    unsetenv("ONWARD_INCARNATION");
    setenv("ONWARD_EVENT", message->event, 1);
    setenv("ONWARD_TEXT", message->text, 1);
    setenv("ONWARD_LOST_HOSTS", message->hosts, 1);
    set_number("ONWARD_STEP", message->step);
    if (message->exit_code >= 0)
        set_number("ONWARD_EXIT_STATUS", message->exit_code);
    else
        unsetenv("ONWARD_EXIT_STATUS");
    dup2(nothing, STDIN_FILENO);
    dup2(log >= 0 ? log : nothing, STDOUT_FILENO);
    dup2(log >= 0 ? log : nothing, STDERR_FILENO);
    execl("/bin/sh", "sh", "-c", runner->command, (char *)NULL);
    _exit(127);
}

static void tell_failure(struct runner *runner, int status, bool is_late)
{
    char text[PATH_MAX + 128], how[64];
    if (runner->has_failed || (!is_late && status == 0))
        return;
    runner->has_failed = true;
    if (is_late)
        snprintf(how, sizeof how, "was killed after %g s", NOTIFY_LIMIT_S);
    else if (WIFSIGNALED(status))
        snprintf(how, sizeof how, "ended by signal %d", WTERMSIG(status));
    else
        snprintf(how, sizeof how, "exit status %d", WEXITSTATUS(status));
    snprintf(text, sizeof text, "--notify: the command %s%s; its output is in %s",
             is_late || WIFSIGNALED(status) ? "" : "ended with ", how, runner->log);
    if (send(runner->socket, text, strlen(text), MSG_NOSIGNAL) < 0)
        say("%s", text);
}

static void run_command(struct runner *runner, const struct message *message)
{
    double deadline_s = clock_now_s() + NOTIFY_LIMIT_S;
    int status = 0;
    pid_t pid = fork(), ended = 0;
    if (pid == 0)
        become_command(runner, message);
    while (pid > 0 && ended == 0 && clock_now_s() < deadline_s) {
        ended = waitpid(pid, &status, WNOHANG);
        if (ended == 0)
            sleep_s(0.02);
    }
    if (pid > 0 && ended == 0) {
        kill(-pid, SIGKILL);
        waitpid(pid, &status, 0);
    }
    if (pid > 0)
        tell_failure(runner, status, ended == 0);
    while (waitpid(-1, NULL, WNOHANG) > 0) /* Reap the orphans of the command. */
        ;
}

static void run_lost(struct runner *runner)
{
    struct message lost = runner->lost;
    runner->lost.event[0] = '\0';
    if (!lost.event[0])
        return;
    run_command(runner, &lost);
    runner->told_s = clock_now_s();
}

static void gather(struct runner *runner, const struct message *message)
{
    struct message *lost = &runner->lost;
    char hosts[sizeof lost->hosts];
    double now_s = clock_now_s(), next_s = runner->told_s + NOTIFY_APART_S;
    memcpy(hosts, lost->hosts, sizeof hosts);
    bool is_first = !lost->event[0];
    *lost = *message;
    if (!is_first)
        snprintf(lost->hosts, sizeof lost->hosts, "%.1000s,%.1000s", hosts, message->hosts);
    if (is_first)
        runner->due_s = runner->told_s > 0 && next_s > now_s + NOTIFY_GATHER_S
                            ? next_s
                            : now_s + NOTIFY_GATHER_S;
}

static void take(struct runner *runner, const struct message *message)
{
    if (strcmp(message->event, "host-lost") == 0) {
        gather(runner, message);
        return;
    }
    run_lost(runner);
    run_command(runner, message);
    runner->is_over = message->exit_code >= 0;
}

/* Handles notifications until the launcher closes the socket or dies. */
static void serve(struct runner *runner)
{
    struct message message = {.event = "interrupted",
                              .text = "the launcher was killed: `onward resume' goes on with it",
                              .exit_code = -1};
    for (;;) {
        struct pollfd end = {runner->socket, POLLIN, 0};
        double left_s = runner->due_s - clock_now_s();
        int wait_ms = !runner->lost.event[0] ? -1 : left_s > 0 ? (int)(left_s * 1e3) + 1 : 0;
        int ready = poll(&end, 1, wait_ms);
        struct message next;
        if (ready == 0)
            run_lost(runner);
        if (ready <= 0)
            continue;
        if (recv(runner->socket, &next, sizeof next, 0) != (ssize_t)sizeof next)
            break;
        take(runner, &next);
        message.step = next.step;
    }
    run_lost(runner);
    if (!runner->is_over)
        run_command(runner, &message);
}

/* The runner closes inherited descriptors so that it holds none of the launcher's, such as the
 * task's lock. */
static void become_runner(const char *command, const char *base, const char *task, int socket)
{
    struct runner runner = {.command = command, .socket = STDERR_FILENO + 1};
    if (socket != runner.socket)
        dup2(socket, runner.socket);
    portable_close_range((unsigned)runner.socket + 1, ~0u);
    fcntl(runner.socket, F_SETFD, FD_CLOEXEC);
    snprintf(runner.log, sizeof runner.log, "%.2000s/%.100s/logs/notify.log", base, task);
    setsid();
    /* Adopt the orphans of commands, which the launcher would otherwise kill. */
    prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
    signal(SIGINT, SIG_IGN);
    signal(SIGTERM, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    setenv("ONWARD_TASK", task, 1);
    setenv("ONWARD_DIR", base, 1);
    serve(&runner);
    _exit(0);
}

int notify_open(const char *command, const char *base, const char *task, struct notify **notify,
                struct error *error)
{
    int ends[2] = {-1, -1};
    struct notify *opened = calloc(1, sizeof *opened);
    *notify = NULL;
    if (!opened)
        return error_set(error, ONWARD_ERR_MEMORY, "--notify: out of memory");
    bool is_open = socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0;
    opened->pid = is_open ? fork() : -1;
    int problem = errno;
    if (opened->pid == 0)
        become_runner(command, base, task, ends[1]);
    opened->socket = ends[0];
    if (is_open)
        close(ends[1]);
    if (opened->pid > 0) {
        child_spare(opened->pid);
        *notify = opened;
        return ONWARD_OK;
    }
    if (is_open)
        close(ends[0]);
    free(opened);
    return error_set_errno(error, ONWARD_ERR_IO, problem, "--notify: cannot start a process");
}

/* The socket buffers several notifications. While it is full, new ones are dropped. */
void notify_tell(struct notify *notify, const struct notification *notice)
{
    struct message message = {.step = notice->step, .exit_code = notice->exit_code};
    if (!notify)
        return;
    snprintf(message.event, sizeof message.event, "%s", notice->event);
    snprintf(message.text, sizeof message.text, "%s", notice->text);
    snprintf(message.hosts, sizeof message.hosts, "%s", notice->hosts ? notice->hosts : "");
    if (send(notify->socket, &message, sizeof message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
        say("--notify: %s is not told: %s", notice->event, strerror(errno));
}

bool notify_has_failed(struct notify *notify, char *text, size_t text_bytes)
{
    ssize_t got = notify ? recv(notify->socket, text, text_bytes - 1, MSG_DONTWAIT) : 0;
    text[got > 0 ? got : 0] = '\0';
    return got > 0;
}

void notify_close(struct notify *notify)
{
    char text[PATH_MAX];
    if (!notify)
        return;
    double deadline_s = clock_now_s() + NOTIFY_LIMIT_S + 1;
    shutdown(notify->socket, SHUT_WR);
    while (waitpid(notify->pid, NULL, WNOHANG) == 0 && clock_now_s() < deadline_s)
        sleep_s(0.01);
    if (notify_has_failed(notify, text, sizeof text))
        say("%s", text);
    close(notify->socket);
    free(notify);
}
