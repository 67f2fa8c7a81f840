/* runner_run.c - runs the command of one order, from its start until its output is stored. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "host/runner/runner_internal.h"
#include "host/runner/runner_output.h"
#include "host/runner/runner_spawn.h"

static const double kill_limit_s = 10;

enum {
    PAUSE_US = 10000, /* the initial pause between checks for background processes */
    MOST_PAUSE_US = 1000000,
    ROOM_US = 200000,   /* the pause between attempts to store output on a full disk */
    TOLD_US = 10000000, /* background processes are reported after this time */
    AGAIN_US = 1000000  /* the pause between attempts to kill a process stuck in the kernel */
};

/* The state of a running command. */
struct run {
    struct runner_serving *serving;
    struct runner_result *result;
    pid_t pid;
    bool has_ended; /* the command itself has exited; background processes may remain */
    bool was_killed, told_background;
    int64_t ended_us, pause_us;
    int status;     /* the status from waitpid */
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
    runner_add_result(serving,
                      &(struct runner_result){.news = RUNNER_ROOM, .problem = (uint8_t)problem});
    runner_tell_results(serving);
}

/* Reports lingering background processes, or the user could not see why the command is unfinished.
 * One of them may be a server that never ends. */
static void tell_background(struct run *run)
{
    if (!run->has_ended || run->told_background || run->now_us < run->ended_us + TOLD_US)
        return;
    run->told_background = true;
    runner_add_result(run->serving, &(struct runner_result){.news = RUNNER_BACKGROUND,
                                                            .name = run->result->name});
    runner_tell_results(run->serving);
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
    if (serving->orphaned || (run->kill_us >= 0 && run->now_us >= run->kill_us)) {
        runner_signal_groups(run->pid, SIGKILL);
        run->was_killed = true;
        run->kill_us = run->now_us + AGAIN_US;
    } else if (run->kill_us < 0 && (is_late || serving->ends)) {
        run->result->timed_out = is_late;
        run->result->ended = !is_late;
        runner_signal_groups(run->pid, SIGTERM);
        runner_signal_groups(run->pid, SIGCONT);
        run->kill_us = run->now_us + (int64_t)(serving->settings->grace_s * 1e6);
        run->end_us = -1;
    }
}

/* If a command failed by itself, its background processes are not worth waiting for. */
static bool is_over(struct run *run)
{
    if (!run->has_ended)
        run->has_ended = waitpid(run->pid, &run->status, WNOHANG) != 0;
    if (!run->has_ended)
        return false;
    run->ended_us = run->ended_us ? run->ended_us : runner_clock_us(CLOCK_MONOTONIC);
    double background_s = run->serving->settings->background_s;
    if (background_s > 0 && run->kill_us < 0 &&
        run->now_us > run->ended_us + (int64_t)(background_s * 1e6))
        return true;
    return run->was_killed || run->serving->orphaned || (run->status != 0 && run->kill_us < 0) ||
           !runner_has_background();
}

/* Waits until the command has exited or was killed. */
static void await_end(struct run *run)
{
    for (bool stored = true;; stored = store(run->serving)) {
        int64_t before_us = run->now_us, look_us = -1;
        run->now_us = runner_clock_us(CLOCK_MONOTONIC);
        /* back off: a check scans all processes, and most exits send SIGCHLD */
        if (run->has_ended) {
            look_us = run->now_us + run->pause_us;
            run->pause_us = run->pause_us < MOST_PAUSE_US ? 2 * run->pause_us : MOST_PAUSE_US;
        }
        if (!stored) {
            look_us = run->now_us + ROOM_US;
            /* Time spent waiting for disk space does not count towards the timeout. */
            run->end_us += run->end_us >= 0 ? run->now_us - before_us : 0;
        }
        end_in_time(run);
        tell_background(run);
        runner_wait(run->serving, earlier(look_us, earlier(run->end_us, run->kill_us)));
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
    int64_t begin_us = runner_clock_us(CLOCK_MONOTONIC);
    double timeout_s = serving->settings->timeout_s;
    struct run run = {.serving = serving,
                      .result = result,
                      .pid = -1,
                      .now_us = begin_us,
                      .pause_us = PAUSE_US,
                      .end_us = timeout_s > 0 ? begin_us + (int64_t)(timeout_s * 1e6) : -1,
                      .kill_us = -1};
    int error_fd = runner_output_for_command(serving->error_output);
    if (problem == 0)
        run.pid =
            runner_spawn(launch, runner_output_for_command(serving->output), error_fd, &problem);
    if (run.pid > 0) {
        await_end(&run);
        result->exit_status = WIFEXITED(run.status) ? (uint8_t)WEXITSTATUS(run.status) : 0;
        result->signal = WIFSIGNALED(run.status) ? (uint8_t)WTERMSIG(run.status) : 0;
        runner_kill_below(kill_limit_s);
    } else {
        result->exit_status = problem == ENOENT ? 127 : 126;
        if (error_fd >= 0)
            dprintf(error_fd, "onward: %s: %s\n", launch->arguments[0], strerror(problem));
    }
    result->run_us = runner_clock_us(CLOCK_MONOTONIC) - begin_us;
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
        runner_wait(serving, runner_clock_us(CLOCK_MONOTONIC) + ROOM_US);
    }
    runner_output_drop(serving->output);
    runner_output_drop(serving->error_output);
    if (result->out_bytes > 0)
        unlink(launch->output);
    result->out_bytes = result->err_bytes = 0;
    result->ended = 1;
}

void runner_run_order(struct runner_serving *serving, const void *order)
{
    const struct runner_settings *settings = serving->settings;
    struct runner_launch launch = {0};
    struct error error = {0};
    struct runner_result result = {.start_us = runner_clock_us(CLOCK_REALTIME)};
    memcpy(&result.name, order, sizeof result.name);
    int code = settings->prepare(settings->context, order, &launch, &error);
    if (code == ONWARD_OK)
        run_launch(serving, &launch, &result);
    else
        refuse(serving, &launch, &error, &result);
    keep_outputs(serving, &launch, &result);
    runner_add_result(serving, &result);
    runner_tell_results(serving);
}
