/* runner_serve.c - the runner's main loop: takes orders, runs one command at a time, and reports
 * results.
 *
 * All signals are blocked, and come through a descriptor. One wait therefore covers the
 * command's end, new orders, the worker's death, and timeouts. */
#include "host/runner/runner_serve.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/process/child.h"
#include "host/runner/runner_output.h"
#include "host/setup/stored_input.h"

static const double kill_limit_s = 10;

enum { LIMITED_US = 1000000, LOOK_US = 200000 };
enum {
    PAUSE_US = 10000, /* the initial pause between checks for background processes */
    MOST_PAUSE_US = 1000000,
    ROOM_US = 200000,   /* the pause between attempts to store output on a full disk */
    TOLD_US = 10000000, /* background processes are reported after this time */
    AGAIN_US = 1000000  /* the pause between attempts to kill a process stuck in the kernel */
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

/* ---- the socket to the worker ---- */

static int64_t clock_us(clockid_t clock)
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

static void add_result(struct runner_serving *serving, const struct runner_result *result)
{
    uint32_t place = (serving->first_result + serving->result_count) % RUNNER_MAX_ORDERS;
    serving->results[place] = *result;
    serving->result_count += serving->result_count < RUNNER_MAX_ORDERS;
}

static void take_order(struct runner_serving *serving, void *order)
{
    size_t size = serving->settings->order_bytes;
    memcpy(order, serving->orders + serving->first_order * size, size);
    serving->first_order = (serving->first_order + 1) % RUNNER_MAX_ORDERS;
    serving->order_count--;
}

static void drop_orders(struct runner_serving *serving)
{
    unsigned char order[RUNNER_MAX_ORDER_BYTES];
    while (serving->order_count > 0) {
        struct runner_result result = {.ended = 1};
        take_order(serving, order);
        memcpy(&result.name, order, sizeof result.name);
        add_result(serving, &result);
    }
}

static void take_message(struct runner_serving *serving, size_t size)
{
    const struct runner_settings *settings = serving->settings;
    const unsigned char *bytes = serving->message + sizeof(struct runner_head);
    struct runner_head head;
    memcpy(&head, serving->message, sizeof head);
    size -= sizeof head;
    if (head.kind != RUNNER_ORDERS) {
        drop_orders(serving);
        serving->ends |= head.kind != RUNNER_DROP;
        serving->stops |= head.kind == RUNNER_STOP;
    } else if (head.count <= size / settings->order_bytes) {
        take_orders(serving, bytes, head.count);
    }
}

static void take_messages(struct runner_serving *serving)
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

static void tell_results(struct runner_serving *serving)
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

/* Waits for a signal, a message, output, room for results, or until deadline_us of the monotonic
 * clock (-1: no deadline). */
static void await_news(struct runner_serving *serving, int64_t deadline_us)
{
    struct pollfd fds[] = {
        {serving->socket, (short)(POLLIN | (serving->result_count ? POLLOUT : 0)), 0},
        {serving->signals, POLLIN, 0},
        {runner_output_fd(serving->output), POLLIN, 0}, /* poll ignores a descriptor of -1 */
        {runner_output_fd(serving->error_output), POLLIN, 0}};
    int64_t left_us = deadline_us < 0 ? -1 : deadline_us - clock_us(CLOCK_MONOTONIC);
    int64_t left_ms = left_us < 0 ? (deadline_us < 0 ? -1 : 0) : left_us / 1000 + 1;
    if (poll(fds, sizeof fds / sizeof *fds, left_ms > INT_MAX ? INT_MAX : (int)left_ms) <= 0)
        return;
    if (fds[1].revents)
        child_signals_drop(serving->signals);
    if (fds[0].revents & (POLLIN | POLLHUP | POLLERR))
        take_messages(serving);
    if (fds[0].revents & POLLOUT)
        tell_results(serving);
}

/* ---- one command, from its start until its output is stored ---- */

/* The state of a running command. */
struct run {
    struct runner_serving *serving;
    struct runner_result *result;
    struct child child; /* Background processes may remain after it has ended. */
    bool was_killed, told_background;
    int64_t ended_us, pause_us;
    int64_t now_us; /* this time and those below use the monotonic clock; -1 means never */
    int64_t end_us, kill_us;
};

static int64_t earlier(int64_t a, int64_t b)
{
    return a < 0 || (b >= 0 && b < a) ? b : a;
}

/* Tells the worker when outputs cannot be stored any more, and when they can be again. */
static void tell_problem(struct runner_serving *serving, int problem)
{
    if (problem == serving->problem || serving->result_count > RUNNER_MAX_ORDERS / 2)
        return;
    serving->problem = problem;
    add_result(serving, &(struct runner_result){.news = RUNNER_ROOM, .problem = (uint8_t)problem});
    tell_results(serving);
}

/* Reports lingering background processes, or the user could not see why the command is unfinished.
 * One of them may be a server that never ends. */
static void tell_background(struct run *run)
{
    if (!run->child.ended || run->told_background || run->now_us < run->ended_us + TOLD_US)
        return;
    run->told_background = true;
    add_result(run->serving,
               &(struct runner_result){.news = RUNNER_BACKGROUND, .name = run->result->name});
    tell_results(run->serving);
}

/* Stores the command's output so far. Returns false if there is no room. */
static bool store(struct runner_serving *serving)
{
    int problem = runner_output_store(serving->output);
    int second = runner_output_store(serving->error_output);
    tell_problem(serving, problem ? problem : second);
    return !problem && !second;
}

/* Sends SIGTERM to a command that timed out or was cancelled, and SIGKILL after the grace
 * period. */
static void end_in_time(struct run *run)
{
    const struct runner_serving *serving = run->serving;
    bool is_late = run->end_us >= 0 && run->now_us >= run->end_us;
    if ((serving->orphaned || serving->ends) && run->kill_us < 0 && serving->settings->interrupt)
        serving->settings->interrupt(serving->settings->context);
    if (serving->orphaned || (run->kill_us >= 0 && run->now_us >= run->kill_us)) {
        child_signal_session(SIGKILL);
        run->was_killed = true;
        run->kill_us = run->now_us + AGAIN_US;
    } else if (run->kill_us < 0 && (is_late || serving->ends)) {
        run->result->timed_out = is_late;
        run->result->ended = !is_late;
        child_signal_session(SIGTERM);
        child_signal_session(SIGCONT);
        run->kill_us = run->now_us + (int64_t)(serving->settings->grace_s * 1e6);
        run->end_us = -1;
    }
}

/* If a command failed by itself, its background processes are not worth waiting for. */
static bool is_over(struct run *run)
{
    if (!child_await(&run->child, 0))
        return false;
    run->ended_us = run->ended_us ? run->ended_us : clock_us(CLOCK_MONOTONIC);
    double background_s = run->serving->settings->background_s;
    if (background_s > 0 && run->kill_us < 0 &&
        run->now_us > run->ended_us + (int64_t)(background_s * 1e6))
        return true;
    return run->was_killed || run->serving->orphaned ||
           (run->child.status != 0 && run->kill_us < 0) || !child_signal_session(0);
}

/* Waits until the command has exited or was killed. */
static void await_end(struct run *run)
{
    for (bool stored = true;; stored = store(run->serving)) {
        int64_t before_us = run->now_us, look_us = -1;
        run->now_us = clock_us(CLOCK_MONOTONIC);
        /* back off: a check scans all processes, and most exits send SIGCHLD */
        if (run->child.ended) {
            look_us = run->now_us + run->pause_us;
            run->pause_us = run->pause_us < MOST_PAUSE_US ? 2 * run->pause_us : MOST_PAUSE_US;
        }
        if (!stored) {
            look_us = run->now_us + ROOM_US;
            /* Time spent waiting for disk space does not count towards the timeout. */
            run->end_us += run->end_us >= 0 ? run->now_us - before_us : 0;
        }
        end_in_time(run);
        /* A killed process may take a minute to free its memory. The keeper waits for that, and
         * can begin only when mpirun has ended, whose pipes this runner holds. */
        if (run->serving->orphaned && !child_await(&run->child, AGAIN_US / 1e6)) {
            run->child.status = SIGKILL; /* as waitpid would give it */
            return;
        }
        tell_background(run);
        await_news(run->serving, earlier(look_us, earlier(run->end_us, run->kill_us)));
        if (is_over(run))
            return;
    }
}

static void run_launch(struct runner_serving *serving, const struct runner_launch *launch,
                       struct runner_result *result)
{
    int problem = runner_output_open(serving->output, launch, launch->output);
    if (problem == 0)
        problem = runner_output_open(serving->error_output, launch, launch->error_output);
    int64_t begin_us = clock_us(CLOCK_MONOTONIC);
    double timeout_s = serving->settings->timeout_s;
    struct run run = {.serving = serving,
                      .result = result,
                      .now_us = begin_us,
                      .pause_us = PAUSE_US,
                      .end_us = timeout_s > 0 ? begin_us + (int64_t)(timeout_s * 1e6) : -1,
                      .kill_us = -1};
    int error_fd = runner_output_for_command(serving->error_output);
    const struct child_plan plan = {.arguments = launch->arguments,
                                    .environment = launch->environment,
                                    .input = CHILD_NULL,
                                    .output = runner_output_for_command(serving->output),
                                    .error_output = error_fd,
                                    .keeps_ignored_signals = true};
    struct error error;
    if (problem == 0 && stored_input_launch(&run.child, plan, launch->input, &error) != ONWARD_OK)
        problem = error.errno_value;
    if (run.child.pid > 0) {
        await_end(&run);
        result->exit_status =
            WIFEXITED(run.child.status) ? (uint8_t)WEXITSTATUS(run.child.status) : 0;
        result->signal = WIFSIGNALED(run.child.status) ? (uint8_t)WTERMSIG(run.child.status) : 0;
        child_kill_below(NULL, NULL, kill_limit_s);
    } else {
        result->exit_status = problem == ENOENT ? 127 : 126;
        if (error_fd >= 0)
            dprintf(error_fd, "onward: %s: %s\n", launch->arguments[0], strerror(problem));
    }
    result->run_us = clock_us(CLOCK_MONOTONIC) - begin_us;
}

static void refuse(struct runner_serving *serving, const struct runner_launch *launch,
                   const struct error *error, struct runner_result *result)
{
    result->exit_status = 126;
    if (launch->error_output &&
        runner_output_open(serving->error_output, launch, launch->error_output) == 0)
        dprintf(runner_output_for_command(serving->error_output), "onward: %s\n", error->text);
}

/* Moves both outputs to their final paths. Returns the same values as runner_output_keep. */
static int keep(struct runner_serving *serving, const struct runner_launch *launch,
                struct runner_result *result)
{
    bool replaces = launch->replaces;
    uint64_t size;
    int problem = 0;
    if (launch->output && result->out_bytes == 0) {
        problem = runner_output_keep(serving->output, launch->output, replaces, &size);
        result->out_bytes = problem ? 0 : size;
    }
    if (problem == 0 && launch->error_output) {
        problem = runner_output_keep(serving->error_output, launch->error_output, replaces, &size);
        result->err_bytes = problem ? 0 : size;
    }
    return problem;
}

/* Waits for disk space until the worker cancels the command. A command whose output could not be
 * stored counts as not run, and must run again. */
static void keep_outputs(struct runner_serving *serving, const struct runner_launch *launch,
                         struct runner_result *result)
{
    int problem = 0;
    while (!serving->orphaned && problem != RUNNER_OUTPUT_LOST) {
        if (store(serving)) {
            problem = keep(serving, launch, result);
            if (problem == 0)
                return;
        }
        if (serving->ends)
            break;
        if (problem > 0)
            tell_problem(serving, problem);
        await_news(serving, clock_us(CLOCK_MONOTONIC) + ROOM_US);
    }
    runner_output_drop(serving->output);
    runner_output_drop(serving->error_output);
    if (result->out_bytes > 0)
        unlink(launch->output);
    result->out_bytes = result->err_bytes = 0;
    result->ended = 1;
}

static void run_order(struct runner_serving *serving, const void *order)
{
    const struct runner_settings *settings = serving->settings;
    struct runner_launch launch = {0};
    struct error error = {0};
    struct runner_result result = {.start_us = clock_us(CLOCK_REALTIME)};
    memcpy(&result.name, order, sizeof result.name);
    int code = settings->prepare(settings->context, order, &launch, &error);
    if (code == ONWARD_OK)
        run_launch(serving, &launch, &result);
    else
        refuse(serving, &launch, &error, &result);
    keep_outputs(serving, &launch, &result);
    if (settings->end)
        settings->end(settings->context, &result, serving->orphaned || serving->ends);
    add_result(serving, &result);
    tell_results(serving);
}

/* ---- the loop ---- */

/* Counts the runnable processes, excluding the caller. */
static double running_processes(void)
{
    int running = 1;
    FILE *file = fopen("/proc/loadavg", "re");
    if (file && fscanf(file, "%*f %*f %*f %d", &running) != 1)
        running = 1;
    if (file)
        fclose(file);
    return running - 1;
}

static bool may_start(const struct runner_limits *limits)
{
    double cores = limits->load_is_share ? (double)sysconf(_SC_NPROCESSORS_ONLN) : 1;
    if (limits->free_bytes > 0 && memory_available_bytes("") < limits->free_bytes)
        return false;
    return limits->load <= 0 || running_processes() < limits->load * cores;
}

static bool set_up(struct runner_serving *serving)
{
    /* The runner must survive a signal to the worker's group, to clean up. */
    serving->socket = child_detach(serving->socket);
    serving->signals = child_signals_open();
    serving->orders = calloc(RUNNER_MAX_ORDERS, serving->settings->order_bytes);
    serving->output = runner_output_create();
    serving->error_output = runner_output_create();
    return serving->signals >= 0 && serving->orders && serving->output && serving->error_output;
}

/* Orders that the limits block for a second are handed back, because another host may have the
 * resources. */
static bool await_limits(struct runner_serving *serving)
{
    int64_t now_us = clock_us(CLOCK_MONOTONIC), end_us = now_us + LIMITED_US;
    while (!may_start(&serving->settings->limits)) {
        now_us = clock_us(CLOCK_MONOTONIC);
        if (now_us >= end_us || serving->order_count == 0 || serving->orphaned || serving->stops) {
            drop_orders(serving);
            tell_results(serving);
            return false;
        }
        await_news(serving, now_us + LOOK_US);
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
            await_news(serving, -1);
            continue;
        }
        take_messages(serving);
        if (serving->order_count == 0 || !await_limits(serving))
            continue;
        take_order(serving, order);
        serving->ends = false;
        run_order(serving, order);
    }
    child_kill_below(NULL, NULL, kill_limit_s);
    runner_output_destroy(serving->output);
    runner_output_destroy(serving->error_output);
    _exit(0);
}
