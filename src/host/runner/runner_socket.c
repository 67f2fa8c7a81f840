/* runner_socket.c - the runner's end of the socket to its worker: queues the orders that arrive and
 * the results that leave, and waits for the next event. */
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "host/runner/runner_internal.h"
#include "host/runner/runner_output.h"

int64_t runner_clock_us(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return now.tv_sec * 1000000LL + now.tv_nsec / 1000;
}

static void take_orders(struct runner_serving *serving, const unsigned char *bytes, uint32_t count)
{
    size_t size = serving->settings->order_bytes;
    for (uint32_t i = 0; i < count && serving->order_count < RUNNER_MAX_ORDERS; i++) {
        uint32_t place = (serving->first_order + serving->order_count++) % RUNNER_MAX_ORDERS;
        memcpy(serving->orders + place * size, bytes + i * size, size);
    }
}

void runner_add_result(struct runner_serving *serving, const struct runner_result *result)
{
    uint32_t place = (serving->first_result + serving->result_count) % RUNNER_MAX_ORDERS;
    serving->results[place] = *result;
    serving->result_count += serving->result_count < RUNNER_MAX_ORDERS;
}

void runner_take_order(struct runner_serving *serving, void *order)
{
    size_t size = serving->settings->order_bytes;
    memcpy(order, serving->orders + serving->first_order * size, size);
    serving->first_order = (serving->first_order + 1) % RUNNER_MAX_ORDERS;
    serving->order_count--;
}

void runner_drop_orders(struct runner_serving *serving)
{
    unsigned char order[RUNNER_MAX_ORDER_BYTES];
    while (serving->order_count > 0) {
        struct runner_result result = {.ended = 1};
        runner_take_order(serving, order);
        memcpy(&result.name, order, sizeof result.name);
        runner_add_result(serving, &result);
    }
}

static void take_message(struct runner_serving *serving, size_t size)
{
    const struct runner_settings *settings = serving->settings;
    const unsigned char *bytes = serving->message + sizeof(struct runner_head);
    struct runner_head head;
    memcpy(&head, serving->message, sizeof head);
    size -= sizeof head;
    switch (head.kind) {
    case RUNNER_SETUP:
        settings->setup(settings->context, bytes, size);
        break;
    case RUNNER_ORDERS:
        if (head.count <= size / settings->order_bytes)
            take_orders(serving, bytes, head.count);
        break;
    default:
        runner_drop_orders(serving);
        serving->ends |= head.kind != RUNNER_DROP;
        serving->stops |= head.kind == RUNNER_STOP;
    }
}

void runner_take_messages(struct runner_serving *serving)
{
    for (;;) {
        ssize_t got =
            recv(serving->socket, serving->message, sizeof serving->message, MSG_DONTWAIT);
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0 && errno == EAGAIN)
            return;
        if (got < (ssize_t)sizeof(struct runner_head)) {
            serving->orphaned = true;
            return;
        }
        take_message(serving, (size_t)got);
    }
}

void runner_tell_results(struct runner_serving *serving)
{
    while (serving->result_count > 0) {
        uint32_t first = serving->first_result, count = serving->result_count;
        if (count > RUNNER_MAX_ORDERS - first)
            count = RUNNER_MAX_ORDERS - first;
        if (count > RUNNER_RESULTS_AT_ONCE)
            count = RUNNER_RESULTS_AT_ONCE;
        ssize_t sent = send(serving->socket, serving->results + first,
                            count * sizeof *serving->results, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent < 0)
            return;
        serving->first_result = (first + count) % RUNNER_MAX_ORDERS;
        serving->result_count -= count;
    }
}

void runner_wait(struct runner_serving *serving, int64_t deadline_us)
{
    struct signalfd_siginfo info[16];
    struct pollfd fds[] = {
        {serving->socket, (short)(POLLIN | (serving->result_count ? POLLOUT : 0)), 0},
        {serving->signals, POLLIN, 0},
        {runner_output_fd(serving->output), POLLIN, 0}, /* poll ignores a descriptor of -1 */
        {runner_output_fd(serving->error_output), POLLIN, 0}};
    int64_t left_us = deadline_us < 0 ? -1 : deadline_us - runner_clock_us(CLOCK_MONOTONIC);
    int64_t left_ms = left_us < 0 ? (deadline_us < 0 ? -1 : 0) : left_us / 1000 + 1;
    if (poll(fds, sizeof fds / sizeof *fds, left_ms > INT_MAX ? INT_MAX : (int)left_ms) <= 0)
        return;
    if (fds[1].revents)
        while (read(serving->signals, info, sizeof info) == (ssize_t)sizeof info)
            ;
    if (fds[0].revents & (POLLIN | POLLHUP | POLLERR))
        runner_take_messages(serving);
    if (fds[0].revents & POLLOUT)
        runner_tell_results(serving);
}
