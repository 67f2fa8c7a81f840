/* runner_internal.h - the keeper process: its state, its messages and its steps. */
#ifndef FARM_KEEPER_INTERNAL_H
#define FARM_KEEPER_INTERNAL_H

#include <time.h>

#include "host/runner/runner.h"

enum keeper_message { KEEPER_SETUP = 1, KEEPER_ORDERS, KEEPER_DROP, KEEPER_END_ALL, KEEPER_STOP };

/* The header of each message to the keeper. */
struct keeper_head {
    uint32_t kind, count;
};

enum {
    KEEPER_MESSAGE_BYTES =
        sizeof(struct keeper_head) + KEEPER_ORDERS_AT_ONCE * KEEPER_MAX_ORDER_BYTES
};

/* The state of the keeper process. */
struct keeper_serving {
    const struct keeper_settings *settings;
    int socket, signals, nothing;
    struct keeper_output *output, *error_output;
    unsigned char *orders; /* a ring */
    uint32_t first_order, order_count;
    struct keeper_result results[KEEPER_MAX_ORDERS]; /* a ring too */
    uint32_t first_result, result_count;
    int problem;   /* the errno of storing output, as last reported to the worker, or 0 */
    bool ends;     /* the running command must end */
    bool stops;    /* the keeper exits after that command */
    bool orphaned; /* the worker is gone: kill the command and exit */
    unsigned char message[KEEPER_MESSAGE_BYTES];
};

/* The keeper's side of the fork: never returns. */
void keeper_serve(const struct keeper_settings *settings, int fd) __attribute__((noreturn));

/* keeper_socket.c: reads all messages that have arrived, without waiting. */
void keeper_take_messages(struct keeper_serving *serving);
/* Moves the oldest order out of the queue, which must not be empty. */
void keeper_take_order(struct keeper_serving *serving, void *order);
/* Hands all queued orders back to the worker. */
void keeper_drop_orders(struct keeper_serving *serving);
void keeper_add_result(struct keeper_serving *serving, const struct keeper_result *result);
/* Sends as many results as the socket takes. */
void keeper_tell_results(struct keeper_serving *serving);
/* Waits for a signal, a message, output, room for results, or until deadline_us of the monotonic
 * clock (-1: no deadline). */
void keeper_wait(struct keeper_serving *serving, int64_t deadline_us);
int64_t keeper_clock_us(clockid_t clock);

/* keeper_limits.c: whether a command may be started now. */
bool keeper_may_start(const struct keeper_limits *limits);

/* keeper_run.c: runs the command of an order to its end, and adds the result. */
void keeper_run_order(struct keeper_serving *serving, const void *order);

#endif
