/* runner_serve.c - the runner's main loop: takes orders, runs one command at a time, and reports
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

static bool set_up(struct runner_serving *serving)
{
    sigset_t all, child;
    setsid(); /* the runner must survive a signal to the worker's group, to clean up */
    prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    serving->socket = fcntl(serving->socket, F_DUPFD_CLOEXEC, 1 << 8);
    portable_close_range(FIRST_FREE_FD, (1u << 8) - 1);
    serving->signals = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
    serving->orders = calloc(RUNNER_MAX_ORDERS, serving->settings->order_bytes);
    serving->output = runner_output_create();
    serving->error_output = runner_output_create();
    return serving->socket >= 0 && serving->signals >= 0 && serving->orders && serving->output &&
           serving->error_output;
}

/* Orders that the limits block for a second are handed back, because another host may have the
 * resources. */
static bool await_limits(struct runner_serving *serving)
{
    int64_t now_us = runner_clock_us(CLOCK_MONOTONIC), end_us = now_us + LIMITED_US;
    while (!runner_may_start(&serving->settings->limits)) {
        now_us = runner_clock_us(CLOCK_MONOTONIC);
        if (now_us >= end_us || serving->order_count == 0 || serving->orphaned || serving->stops) {
            runner_drop_orders(serving);
            runner_tell_results(serving);
            return false;
        }
        runner_wait(serving, now_us + LOOK_US);
    }
    return serving->order_count > 0;
}

void runner_serve(const struct runner_settings *settings, int fd)
{
    struct runner_serving *serving = calloc(1, sizeof *serving);
    unsigned char order[RUNNER_MAX_ORDER_BYTES];
    if (!serving || settings->order_bytes > sizeof order)
        _exit(1);
    serving->settings = settings;
    serving->socket = fd;
    if (!set_up(serving))
        _exit(1);
    while (!serving->orphaned && !(serving->stops && serving->result_count == 0)) {
        if (serving->order_count == 0 || serving->stops) {
            runner_wait(serving, -1);
            continue;
        }
        runner_take_messages(serving);
        if (serving->order_count == 0 || !await_limits(serving))
            continue;
        runner_take_order(serving, order);
        serving->ends = false;
        runner_run_order(serving, order);
    }
    runner_kill_below(kill_limit_s);
    runner_output_destroy(serving->output);
    runner_output_destroy(serving->error_output);
    _exit(0);
}
