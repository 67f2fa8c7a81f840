/* keeper_serve.c - the keeper's own side: takes orders, has one command run at a time, and tells
 * results.
 *
 * All signals are blocked; SIGCHLD comes through a descriptor, beside the socket, so that one wait
 * covers the end of the command, new orders, the worker's death, and time. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "keeper_internal.h"
#include "portable.h"

static const double kill_limit_s = 10;

enum { FIRST_FREE_FD = 3, LIMITED_US = 1000000, LOOK_US = 200000 };

int64_t keeper_clock_us(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return now.tv_sec * 1000000LL + now.tv_nsec / 1000;
}

static void take_orders(struct keeper_serving *serving, const unsigned char *bytes, uint32_t count)
{
    size_t size = serving->settings->order_bytes;
    for (uint32_t i = 0; i < count && serving->order_count < KEEPER_MAX_ORDERS; i++) {
        uint32_t place = (serving->first_order + serving->order_count++) % KEEPER_MAX_ORDERS;
        memcpy(serving->orders + place * size, bytes + i * size, size);
    }
}

void keeper_add_result(struct keeper_serving *serving, const struct keeper_result *result)
{
    uint32_t place = (serving->first_result + serving->result_count) % KEEPER_MAX_ORDERS;
    serving->results[place] = *result;
    serving->result_count += serving->result_count < KEEPER_MAX_ORDERS;
}

static void take_order(struct keeper_serving *serving, void *order)
{
    size_t size = serving->settings->order_bytes;
    memcpy(order, serving->orders + serving->first_order * size, size);
    serving->first_order = (serving->first_order + 1) % KEEPER_MAX_ORDERS;
    serving->order_count--;
}

static void drop_orders(struct keeper_serving *serving)
{
    unsigned char order[KEEPER_MAX_ORDER_BYTES];
    while (serving->order_count > 0) {
        struct keeper_result result = {.ended = 1};
        take_order(serving, order);
        memcpy(&result.name, order, sizeof result.name);
        keeper_add_result(serving, &result);
    }
}

static void take_message(struct keeper_serving *serving, size_t size)
{
    const struct keeper_settings *settings = serving->settings;
    const unsigned char *bytes = serving->message + sizeof(struct keeper_head);
    struct keeper_head head;
    memcpy(&head, serving->message, sizeof head);
    size -= sizeof head;
    switch (head.kind) {
    case KEEPER_SETUP:
        settings->setup(settings->context, bytes, size);
        break;
    case KEEPER_ORDERS:
        if (head.count <= size / settings->order_bytes)
            take_orders(serving, bytes, head.count);
        break;
    default:
        drop_orders(serving);
        serving->ends |= head.kind != KEEPER_DROP;
        serving->stops |= head.kind == KEEPER_STOP;
    }
}

static void take_messages(struct keeper_serving *serving)
{
    for (;;) {
        ssize_t got =
            recv(serving->socket, serving->message, sizeof serving->message, MSG_DONTWAIT);
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0 && errno == EAGAIN)
            return;
        if (got < (ssize_t)sizeof(struct keeper_head)) {
            serving->orphaned = true;
            return;
        }
        take_message(serving, (size_t)got);
    }
}

void keeper_tell_results(struct keeper_serving *serving)
{
    while (serving->result_count > 0) {
        uint32_t first = serving->first_result, count = serving->result_count;
        if (count > KEEPER_MAX_ORDERS - first)
            count = KEEPER_MAX_ORDERS - first;
        if (count > KEEPER_RESULTS_AT_ONCE)
            count = KEEPER_RESULTS_AT_ONCE;
        ssize_t sent = send(serving->socket, serving->results + first,
                            count * sizeof *serving->results, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent < 0)
            return;
        serving->first_result = (first + count) % KEEPER_MAX_ORDERS;
        serving->result_count -= count;
    }
}

void keeper_wait(struct keeper_serving *serving, int64_t deadline_us)
{
    struct signalfd_siginfo info[16];
    struct pollfd fds[] = {
        {serving->socket, (short)(POLLIN | (serving->result_count ? POLLOUT : 0)), 0},
        {serving->signals, POLLIN, 0},
        {keeper_output_fd(serving->output), POLLIN, 0}, /* -1 is passed over */
        {keeper_output_fd(serving->error_output), POLLIN, 0}};
    int64_t left_us = deadline_us < 0 ? -1 : deadline_us - keeper_clock_us(CLOCK_MONOTONIC);
    int64_t left_ms = left_us < 0 ? (deadline_us < 0 ? -1 : 0) : left_us / 1000 + 1;
    if (poll(fds, sizeof fds / sizeof *fds, left_ms > INT_MAX ? INT_MAX : (int)left_ms) <= 0)
        return;
    if (fds[1].revents)
        while (read(serving->signals, info, sizeof info) == (ssize_t)sizeof info)
            ;
    if (fds[0].revents & (POLLIN | POLLHUP | POLLERR))
        take_messages(serving);
    if (fds[0].revents & POLLOUT)
        keeper_tell_results(serving);
}

static bool set_up(struct keeper_serving *serving)
{
    sigset_t all, child;
    setsid(); /* what ends the worker's process group by a signal would keep us from cleaning up */
    prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    serving->socket = fcntl(serving->socket, F_DUPFD_CLOEXEC, 1 << 8);
    portable_close_range(FIRST_FREE_FD, (1u << 8) - 1);
    serving->signals = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
    serving->nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
    serving->orders = calloc(KEEPER_MAX_ORDERS, serving->settings->order_bytes);
    serving->output = keeper_output_create();
    serving->error_output = keeper_output_create();
    return serving->socket >= 0 && serving->signals >= 0 && serving->nothing >= 0 &&
           serving->orders && serving->output && serving->error_output;
}

/* Orders that may not start for a second go back, since another host may have what they need. */
static bool await_limits(struct keeper_serving *serving)
{
    int64_t now_us = keeper_clock_us(CLOCK_MONOTONIC), end_us = now_us + LIMITED_US;
    while (!keeper_may_start(&serving->settings->limits)) {
        now_us = keeper_clock_us(CLOCK_MONOTONIC);
        if (now_us >= end_us || serving->order_count == 0 || serving->orphaned || serving->stops) {
            drop_orders(serving);
            keeper_tell_results(serving);
            return false;
        }
        keeper_wait(serving, now_us + LOOK_US);
    }
    return serving->order_count > 0;
}

void keeper_serve(const struct keeper_settings *settings, int fd)
{
    struct keeper_serving *serving = calloc(1, sizeof *serving);
    unsigned char order[KEEPER_MAX_ORDER_BYTES];
    if (!serving || settings->order_bytes > sizeof order)
        _exit(1);
    serving->settings = settings;
    serving->socket = fd;
    if (!set_up(serving))
        _exit(1);
    while (!serving->orphaned && !(serving->stops && serving->result_count == 0)) {
        if (serving->order_count == 0 || serving->stops) {
            keeper_wait(serving, -1);
            continue;
        }
        take_messages(serving);
        if (serving->order_count == 0 || !await_limits(serving))
            continue;
        take_order(serving, order);
        serving->ends = false;
        keeper_run_order(serving, order);
    }
    keeper_kill_below(kill_limit_s);
    keeper_output_destroy(serving->output);
    keeper_output_destroy(serving->error_output);
    _exit(0);
}
