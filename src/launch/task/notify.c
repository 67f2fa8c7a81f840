/* notify.c - see notify.h. */
#include "launch/task/notify.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/process/child.h"
#include "base/say.h"

/* The launcher sends each notification to the notifier process as one such packet. */
struct message {
    char event[16], text[512], hosts[2048];
    int64_t step;
    int exit_code;
};

struct notify {
    struct child notifier; /* Notifications go into its socket, and a failure comes back as text. */
};

/* The notifier is the process that runs the commands. */
struct notifier {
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

/* ONWARD_INCARNATION is unset so that the command is not mistaken for a process of the task. */
static bool start_command(const struct notifier *notifier, const struct message *message,
                          struct child *child)
{
    const char *const arguments[] = {"sh", "-c", notifier->command, NULL};
    int log = open(notifier->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    const struct child_plan plan = {.file = "/bin/sh",
                                    .arguments = (char *const *)arguments,
                                    .input = CHILD_NULL,
                                    .output = log >= 0 ? log : CHILD_NULL,
                                    .error_output = CHILD_TO_OUTPUT,
                                    .own_session = true,
                                    .outlives_parent = true};
    unsetenv("ONWARD_INCARNATION");
    setenv("ONWARD_EVENT", message->event, 1);
    setenv("ONWARD_TEXT", message->text, 1);
    setenv("ONWARD_LOST_HOSTS", message->hosts, 1);
    set_number("ONWARD_STEP", message->step);
    if (message->exit_code >= 0)
        set_number("ONWARD_EXIT_STATUS", message->exit_code);
    else
        unsetenv("ONWARD_EXIT_STATUS");
    int code = child_launch(child, &plan, NULL);
    if (log >= 0)
        close(log);
    return code == ONWARD_OK;
}

static void tell_failure(struct notifier *notifier, int status, bool is_late)
{
    char text[PATH_MAX + 128], how[64];
    if (notifier->has_failed || (!is_late && status == 0))
        return;
    notifier->has_failed = true;
    if (is_late)
        snprintf(how, sizeof how, "was killed after %g s", NOTIFY_LIMIT_S);
    else if (WIFSIGNALED(status))
        snprintf(how, sizeof how, "ended by signal %d", WTERMSIG(status));
    else
        snprintf(how, sizeof how, "exit status %d", WEXITSTATUS(status));
    snprintf(text, sizeof text, "--notify: the command %s%s; its output is in %s",
             is_late || WIFSIGNALED(status) ? "" : "ended with ", how, notifier->log);
    if (send(notifier->socket, text, strlen(text), MSG_NOSIGNAL) < 0)
        say("%s", text);
}

static void run_command(struct notifier *notifier, const struct message *message)
{
    struct child child;
    if (!start_command(notifier, message, &child))
        return;
    bool is_late = !child_finish(&child, NOTIFY_LIMIT_S);
    tell_failure(notifier, child.status, is_late);
    child_reap(); /* the orphans of the command */
}

static void run_lost(struct notifier *notifier)
{
    struct message lost = notifier->lost;
    notifier->lost.event[0] = '\0';
    if (!lost.event[0])
        return;
    run_command(notifier, &lost);
    notifier->told_s = clock_now_s();
}

static void gather(struct notifier *notifier, const struct message *message)
{
    struct message *lost = &notifier->lost;
    char hosts[sizeof lost->hosts];
    double now_s = clock_now_s(), next_s = notifier->told_s + NOTIFY_APART_S;
    memcpy(hosts, lost->hosts, sizeof hosts);
    bool is_first = !lost->event[0];
    *lost = *message;
    if (!is_first)
        snprintf(lost->hosts, sizeof lost->hosts, "%.1000s,%.1000s", hosts, message->hosts);
    if (is_first)
        notifier->due_s = notifier->told_s > 0 && next_s > now_s + NOTIFY_GATHER_S
                              ? next_s
                              : now_s + NOTIFY_GATHER_S;
}

static void take(struct notifier *notifier, const struct message *message)
{
    if (strcmp(message->event, "host-lost") == 0) {
        gather(notifier, message);
        return;
    }
    run_lost(notifier);
    if (message->event[0])
        run_command(notifier, message);
    notifier->is_over = message->exit_code >= 0;
}

/* Handles notifications until the launcher closes the socket or dies. */
static void serve(struct notifier *notifier)
{
    struct message message = {.event = "interrupted",
                              .text = "the launcher was killed: `onward resume' goes on with it",
                              .exit_code = -1};
    for (;;) {
        struct pollfd end = {notifier->socket, POLLIN, 0};
        double left_s = notifier->due_s - clock_now_s();
        int wait_ms = !notifier->lost.event[0] ? -1 : left_s > 0 ? (int)(left_s * 1e3) + 1 : 0;
        int ready = poll(&end, 1, wait_ms);
        struct message next;
        if (ready == 0)
            run_lost(notifier);
        if (ready <= 0)
            continue;
        if (recv(notifier->socket, &next, sizeof next, 0) != (ssize_t)sizeof next)
            break;
        take(notifier, &next);
        message.step = next.step;
    }
    run_lost(notifier);
    if (!notifier->is_over)
        run_command(notifier, &message);
}

/* The notifier must not hold the task's lock. It adopts the orphans of commands, which the launcher
 * would otherwise kill. */
static void become_notifier(const char *command, const char *base, const char *task, int socket)
{
    struct notifier notifier = {.command = command, .socket = child_detach(socket)};
    snprintf(notifier.log, sizeof notifier.log, "%.2000s/%.100s/logs/notify.log", base, task);
    signal(SIGINT, SIG_IGN);
    signal(SIGTERM, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    signal(SIGUSR1, SIG_IGN);
    signal(SIGUSR2, SIG_IGN);
    setenv("ONWARD_TASK", task, 1);
    setenv("ONWARD_DIR", base, 1);
    serve(&notifier);
    _exit(0);
}

int notify_open(const char *command, const char *base, const char *task, struct notify **notify,
                struct error *error)
{
    struct notify *opened = calloc(1, sizeof *opened);
    *notify = NULL;
    if (!opened)
        return error_set(error, ONWARD_ERR_MEMORY, "--notify: out of memory");
    pid_t pid = child_fork(&opened->notifier);
    int problem = errno;
    if (pid == 0)
        become_notifier(command, base, task, opened->notifier.input);
    if (pid > 0) {
        *notify = opened;
        return ONWARD_OK;
    }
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
    if (send(notify->notifier.input, &message, sizeof message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
        say("--notify: %s is not told: %s", notice->event, strerror(errno));
}

void notify_hand_over(struct notify *notify)
{
    notify_tell(notify, &(struct notification){.event = "", .text = "", .exit_code = 0});
}

bool notify_has_failed(struct notify *notify, char *text, size_t text_bytes)
{
    ssize_t got = notify ? recv(notify->notifier.input, text, text_bytes - 1, MSG_DONTWAIT) : 0;
    text[got > 0 ? got : 0] = '\0';
    return got > 0;
}

void notify_close(struct notify *notify)
{
    char text[PATH_MAX];
    if (!notify)
        return;
    shutdown(notify->notifier.input, SHUT_WR);
    child_await(&notify->notifier, NOTIFY_LIMIT_S + 1);
    if (notify_has_failed(notify, text, sizeof text))
        say("%s", text);
    child_close(&notify->notifier);
    free(notify);
}
