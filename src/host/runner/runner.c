/* runner.c - the worker's side of the runner; see runner.h. */
#include "host/runner/runner.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/process/child.h"
#include "host/runner/runner_serve.h"

enum { LEAVE_MS = 3000, EXIT_S = 30, SOCKET_BYTES = 1 << 20 };

struct runner {
    struct runner_settings settings;
    struct child child; /* child.input is the socket. */
};

static void enlarge(int fd)
{
    int bytes = SOCKET_BYTES; /* the kernel may grant less, which only delays messages */
    setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes);
}

int runner_start(const struct runner_settings *settings, struct runner **result,
                 struct error *error)
{
    struct child child;
    struct runner *runner = malloc(sizeof *runner);
    *result = NULL;
    if (!runner)
        return error_set(error, ONWARD_ERR_MEMORY, "runner: out of memory");
    if (child_fork(&child) < 0) {
        int problem = errno;
        free(runner);
        return error_set_errno(error, ONWARD_ERR_IO, problem, "runner: fork");
    }
    enlarge(child.input);
    if (child.pid == 0)
        runner_serve(settings, child.input);
    *runner = (struct runner){*settings, child};
    *result = runner;
    return ONWARD_OK;
}

int runner_fd(const struct runner *runner)
{
    return runner->child.input;
}

static bool send_message(struct runner *runner, uint32_t kind, uint32_t count, const void *bytes,
                         size_t size)
{
    struct runner_head head = {kind, count};
    struct iovec parts[] = {{&head, sizeof head}, {(void *)bytes, size}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = size ? 2 : 1};
    ssize_t sent;
    do
        sent = sendmsg(runner->child.input, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
    while (sent < 0 && errno == EINTR);
    return sent == (ssize_t)(sizeof head + size);
}

bool runner_give(struct runner *runner, const void *orders, uint32_t count)
{
    return send_message(runner, RUNNER_ORDERS, count, orders, count * runner->settings.order_bytes);
}

bool runner_drop(struct runner *runner)
{
    return send_message(runner, RUNNER_DROP, 0, NULL, 0);
}

bool runner_end_all(struct runner *runner)
{
    return send_message(runner, RUNNER_END_ALL, 0, NULL, 0);
}

int runner_take(struct runner *runner, struct runner_result *results, int max)
{
    int taken = 0;
    while (max - taken >= RUNNER_RESULTS_AT_ONCE) {
        ssize_t got = recv(runner->child.input, results + taken,
                           RUNNER_RESULTS_AT_ONCE * sizeof *results, MSG_DONTWAIT);
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0)
            return errno == EAGAIN ? taken : -1;
        if (got == 0)
            return taken ? taken : -1;
        taken += (int)((size_t)got / sizeof *results);
    }
    return taken;
}

/* Waits a limited time for the runner to close its socket. Late results are dropped. */
static void await_end(struct runner *runner)
{
    struct runner_result results[RUNNER_RESULTS_AT_ONCE];
    struct pollfd fd = {runner->child.input, POLLIN, 0};
    int limit_ms = (int)(runner->settings.grace_s * 1e3) + LEAVE_MS;
    while (runner_take(runner, results, RUNNER_RESULTS_AT_ONCE) >= 0)
        if (poll(&fd, 1, limit_ms) <= 0)
            return;
}

void runner_stop(struct runner *runner, bool with_grace)
{
    if (!runner)
        return;
    if (with_grace && send_message(runner, RUNNER_STOP, 0, NULL, 0))
        await_end(runner);
    close(runner->child.input); /* a runner that still runs now exits at once */
    child_finish(&runner->child, EXIT_S);
    free(runner);
}
