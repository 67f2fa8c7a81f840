/* runner_internal.h - the runner process: its state, its messages and its steps. */
#ifndef HOST_RUNNER_INTERNAL_H
#define HOST_RUNNER_INTERNAL_H

#include <time.h>

#include "host/runner/runner.h"

enum runner_message { RUNNER_SETUP = 1, RUNNER_ORDERS, RUNNER_DROP, RUNNER_END_ALL, RUNNER_STOP };

/* The header of each message to the runner. */
struct runner_head {
    uint32_t kind, count;
};

enum {
    RUNNER_MESSAGE_BYTES =
        sizeof(struct runner_head) + RUNNER_ORDERS_AT_ONCE * RUNNER_MAX_ORDER_BYTES
};

/* The state of the runner process. */
struct runner_serving {
    const struct runner_settings *settings;
    int socket, signals;
    struct runner_output *output, *error_output;
    unsigned char *orders; /* a ring */
    uint32_t first_order, order_count;
    struct runner_result results[RUNNER_MAX_ORDERS]; /* a ring too */
    uint32_t first_result, result_count;
    int problem;   /* the errno of storing output, as last reported to the worker, or 0 */
    bool ends;     /* the running command must end */
    bool stops;    /* the runner exits after that command */
    bool orphaned; /* the worker is gone: kill the command and exit */
    unsigned char message[RUNNER_MESSAGE_BYTES];
};

/* The runner's side of the fork: never returns. */
void runner_serve(const struct runner_settings *settings, int fd) __attribute__((noreturn));

/* runner_socket.c: reads all messages that have arrived, without waiting. */
void runner_take_messages(struct runner_serving *serving);
/* Moves the oldest order out of the queue, which must not be empty. */
void runner_take_order(struct runner_serving *serving, void *order);
/* Hands all queued orders back to the worker. */
void runner_drop_orders(struct runner_serving *serving);
void runner_add_result(struct runner_serving *serving, const struct runner_result *result);
/* Sends as many results as the socket takes. */
void runner_tell_results(struct runner_serving *serving);
/* Waits for a signal, a message, output, room for results, or until deadline_us of the monotonic
 * clock (-1: no deadline). */
void runner_wait(struct runner_serving *serving, int64_t deadline_us);
int64_t runner_clock_us(clockid_t clock);

/* runner_limits.c: whether a command may be started now. */
bool runner_may_start(const struct runner_limits *limits);

/* runner_run.c: runs the command of an order to its end, and adds the result. */
void runner_run_order(struct runner_serving *serving, const void *order);

#endif
