/* runner_serve.c - the keeper's main loop: takes orders, runs one command at a time, and reports
 * results.
 *
 * All signals are blocked; SIGCHLD comes through a descriptor. One wait therefore covers the
 * command's end, new orders, the worker's death, and timeouts. */
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <time.h>
#include <unistd.h>

#include "base/portable.h"
#include "host/runner/runner_internal.h"
#include "host/runner/runner_output.h"
#include "host/runner/runner_spawn.h"

static const double kill_limit_s = 10;

enum { FIRST_FREE_FD = 3, LIMITED_US = 1000000, LOOK_US = 200000 };

static bool set_up(struct keeper_serving *serving)
{
    sigset_t all, child;
    setsid(); /* the keeper must survive a signal to the worker's group, to clean up */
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

/* Orders that the limits block for a second are handed back, because another host may have the
 * resources. */
static bool await_limits(struct keeper_serving *serving)
{
    int64_t now_us = keeper_clock_us(CLOCK_MONOTONIC), end_us = now_us + LIMITED_US;
    while (!keeper_may_start(&serving->settings->limits)) {
        now_us = keeper_clock_us(CLOCK_MONOTONIC);
        if (now_us >= end_us || serving->order_count == 0 || serving->orphaned || serving->stops) {
            keeper_drop_orders(serving);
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
        keeper_take_messages(serving);
        if (serving->order_count == 0 || !await_limits(serving))
            continue;
        keeper_take_order(serving, order);
        serving->ends = false;
        keeper_run_order(serving, order);
    }
    keeper_kill_below(kill_limit_s);
    keeper_output_destroy(serving->output);
    keeper_output_destroy(serving->error_output);
    _exit(0);
}
