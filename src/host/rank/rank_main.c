/* rank_main.c - onward-rank: runs the program of one rank under mpirun. Only the parent of a
 * process learns how it ended, and mpirun does not pass that on.
 *
 *     onward-rank [--elastic | --of-step] PROGRAM [ARGUMENT...]
 *     onward-rank --spawned FILE ARGV...              as MPI_Comm_spawn starts it; see spawned.h
 *
 * onward-rank is two processes. mpirun sees the outer one, which forwards signals and exits with
 * the program's status. The inner one is the program's parent and has its own session. So it
 * survives a kill of the outer process group, cleans up, and reports how the program ended
 * (rank_report.h).
 *
 * A program that does not use libonward has its orphans adopted by the inner process
 * (PR_SET_CHILD_SUBREAPER). All its descendants are killed when the program, the outer process or
 * mpirun's daemon ends. A non-empty ONWARD_RESTART_CMD is run by the shell instead of the program.
 * The launcher requests a stop with SIGUSR2, which mpirun forwards to all ranks. The program
 * receives it as SIGTERM; after a real SIGTERM, mpirun would leave it no time. The user's own
 * signals come from the keeper by sigqueue, and arrive unchanged.
 *
 * --elastic is for a program that uses libonward. Signals then arrive unchanged, and processes that
 * the program leaves behind are not killed. --of-step is for a rank of a job step, which gets its
 * signals from the keeper or the batch system. So none is forwarded. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/keeper_call.h"
#include "base/match.h"
#include "base/portable.h"
#include "base/process.h"
#include "base/process/child.h"
#include "base/say.h"
#include "base/shield.h"
#include "base/spawned.h"
#include "host/programs/waiting.h"
#include "host/rank/rank_report.h"
#include "host/rank/rank_setup.h"
#include "host/segments.h"
#include "host/setup/stored_input.h"

enum { NOT_STARTED = 1, NOT_EXECUTED = 127, LOOK_MS = 1000 };

static const double kill_limit_s = 10;

struct program {
    char **file; /* If this is NULL, the first argument names the file. Otherwise the arguments
                    follow. */
    char **arguments;
    const char *restart_command; /* NULL: none */
    bool is_elastic;             /* The program uses libonward. */
    bool is_of_step;
    double stopped_limit_s; /* An elastic program may stay stopped this long; 0 means for ever. */
    int relay;              /* the connection to a relay that is no child (waiting.h); -1: none */
    struct rank_report report;
    struct rank_setup setup;
};

static bool is_relay(const struct program *program)
{
    return ends_with(program->arguments[0], "/" RELAY_PROGRAM);
}

/* ---- the inner process ------------------------------------------------------------------------
 */

/* If the program cannot be executed, the child counts as ended, with the status of a shell. */
static bool start(const struct program *program, struct child *child)
{
    char *const shell[] = {(char *)"/bin/sh", (char *)"-c", (char *)program->restart_command, NULL};
    /* A wrapper script must outlast a warning too. A fixed rank takes the signals over. */
    bool is_shielded = getenv(SHIELD_VARIABLE) && getenv("ONWARD_FIXED_RANKS");
    const struct child_plan plan = {.file = program->file ? *program->file : NULL,
                                    .arguments =
                                        program->restart_command ? shell : program->arguments,
                                    .input = CHILD_NULL,
                                    .output = CHILD_INHERIT,
                                    .error_output = CHILD_INHERIT,
                                    .keeps_ignored_signals = true,
                                    .blocks_sigterm = is_shielded,
                                    .ignores_warnings = is_shielded};
    struct error error;
    if (stored_input_launch(child, plan, program->setup.input, &error) == ONWARD_OK)
        return true;
    if (error.code == ONWARD_ERR_NOT_FOUND)
        fprintf(stderr, "onward-rank: %s: %s\n", plan.arguments[0], strerror(error.errno_value));
    else
        say("onward-rank: %s", error.text);
    child->ended = true;
    child->status = W_EXITCODE(NOT_EXECUTED, 0);
    return error.code == ONWARD_ERR_NOT_FOUND;
}

/* Forwards signals to the program. Returns false if the outer process is gone. */
static bool hand_on(int orders, pid_t pid)
{
    unsigned char numbers[64];
    ssize_t got;
    while ((got = read(orders, numbers, sizeof numbers)) > 0)
        for (ssize_t i = 0; i < got; i++)
            kill(-pid, numbers[i]);
    return got < 0 && (errno == EAGAIN || errno == EINTR);
}

/* The program must not outlive the outer process. */
static void kill_program(const struct program *program, struct child *child)
{
    if (!program->is_elastic)
        child_kill_below(NULL, NULL, kill_limit_s);
    else if (!child->ended) /* A forked relay is no child of this process. */
        kill(-child->pid, SIGKILL);
}

/* Kills a program that stays stopped. Before the task is open there are no heartbeats to miss, and
 * the launcher may be on another host. Once the task is open, the limit is long enough for the
 * launcher to act first. */
static void end_stopped(const struct program *program, const struct child *child,
                        struct stop_watch *stop)
{
    int looks = process_look_for_stop(stop, child->pid);
    if (program->stopped_limit_s <= 0 || looks * LOOK_MS / 1e3 <= program->stopped_limit_s)
        return;
    say("process %d on host %s was stopped for %g s, and was killed", child->pid,
        program->report.notice->host, program->stopped_limit_s);
    kill(child->pid, SIGKILL);
}

static void await_end(struct program *program, struct child *child, int signals, int orders)
{
    struct stop_watch stop = {0};
    struct pollfd fds[] = {{signals, POLLIN, 0}, {orders, POLLIN, 0}, {program->relay, POLLIN, 0}};
    while (!child->ended) {
        int events = poll(fds, sizeof fds / sizeof *fds, LOOK_MS);
        if (events < 0 && errno != EINTR)
            sleep_s(LOOK_MS / 1e3);
        if (events == 0)
            rank_setup_look(&program->setup);
        if (events == 0 && program->is_elastic)
            end_stopped(program, child, &stop);
        child_signals_drop(signals);
        if (fds[1].revents && !hand_on(orders, child->pid))
            kill_program(program, child);
        child_reap();
        if (program->relay >= 0)
            waiting_reap(program->relay, child);
        else
            child_await(child, 0);
    }
}

/* Never returns. */
static void keep(struct program *program, int orders, pid_t daemon)
{
    struct error error;
    struct child child;
    setsid();
    int signals = child_signals_open();
    if (signals < 0 || (!program->is_elastic && child_adopt_orphans(&error) != ONWARD_OK))
        _exit(NOT_STARTED);
    /* The keeper sets a resident program up, and its relay needs nothing. */
    if (!is_relay(program)) {
        rank_setup_begin(&program->setup, program->report.notice->rank, program->is_elastic,
                         daemon);
        if (!program->is_of_step)
            rank_setup_take_first_versions(program->file ? program->file : program->arguments);
    }
    program->relay = program->is_elastic ? waiting_ask(program->arguments[0], &child) : -1;
    if (program->relay < 0 && !start(program, &child))
        _exit(NOT_STARTED);
    if (!rank_report_begun(&program->report, child.ended ? getpid() : child.pid)) {
        kill_program(program, &child);
        _exit(NOT_STARTED);
    }
    await_end(program, &child, signals, orders);
    if (!program->is_elastic)
        child_kill_below(NULL, NULL, kill_limit_s);
    bool is_reported = rank_report_ended(&program->report, child.status);
    if (program->is_elastic && child.status != 0)
        segments_remove_of(child.pid);
    if (!is_reported)
        _exit(NOT_STARTED);
    child_exit_as(child.status);
}

/* ---- the outer process ------------------------------------------------------------------------
 */

/* Forwards pending signals to the program. Returns true once the inner process has ended. */
static bool take_signals(const struct program *program, int signals, struct child *inner)
{
    struct signalfd_siginfo info;
    while (read(signals, &info, sizeof info) == (ssize_t)sizeof info) {
        bool asks_to_stop =
            info.ssi_signo == SIGUSR2 && info.ssi_code != SI_QUEUE && !program->is_elastic;
        unsigned char number = asks_to_stop ? SIGTERM : (unsigned char)info.ssi_signo;
        if (info.ssi_signo != SIGCHLD && !program->is_of_step &&
            write(inner->input, &number, 1) < 0 && errno != EAGAIN)
            break; /* The inner process is about to end. */
    }
    return child_await(inner, 0);
}

/* MPI_Comm_spawn waits for ever for a program that has ended before its MPI_Init. */
static void tell_spawner(void)
{
    const char *key = getenv(SPAWNED_END_VARIABLE);
    if (key)
        keeper_call_announce(NULL, key, "ended");
}

/* A daemon forgets a job once all its own ranks of that job have ended. A process that is spawned
 * there later then waits for ever for the addresses of that job's other ranks. The daemon reports a
 * death at once, but counts a rank as ended only when its output is closed. So a child keeps the
 * output open for as long as there may be spawns. mpirun itself keeps a job until all ranks end,
 * and then kills the spawned processes. So a rank that has succeeded waits there too. */
static void hold_output_open(const struct program *program, int status, pid_t daemon, int daemon_fd)
{
    char key[48];
    struct child holder;
    const char *incarnation = getenv("ONWARD_INCARNATION");
    if (!program->is_elastic || is_relay(program) || !incarnation || !keeper_call_is_possible() ||
        (status != 0 && !process_is_called(daemon, "prted")) || child_fork(&holder) != 0)
        return;
    snprintf(key, sizeof key, SPAWNS_OVER_KEY, strtoll(incarnation, NULL, 10));
    struct pollfd fds[] = {{keeper_call_expect(NULL, key), POLLIN, 0}, {daemon_fd, POLLIN, 0}};
    while (fds[0].fd >= 0 && poll(fds, 2, LOOK_MS) <= 0 && kill(daemon, 0) == 0)
        continue;
    _exit(0);
}

/* Exits when the program ends. Also exits when mpirun's daemon is gone, which kills the program. */
static void watch(struct program *program, struct child *inner, pid_t daemon)
{
    int signals = child_signals_open(), parent = portable_pidfd_open(daemon);
    struct pollfd fds[] = {{signals, POLLIN, 0}, {parent, POLLIN, 0}};
    if (signals < 0)
        _exit(NOT_STARTED);
    while (!take_signals(program, signals, inner)) {
        if (getppid() != daemon)
            _exit(NOT_STARTED); /* The socket closes, so the inner process kills the program. */
        poll(fds, parent >= 0 ? 2 : 1, LOOK_MS);
    }
    if (program->report.notice->pid == 0) /* the inner process died while it waited for a relay */
        program->report.notice->pid = inner->pid;
    if (!program->report.notice->ended) /* the inner process was killed, and the program with it */
        rank_report_ended(&program->report, inner->status);
    tell_spawner();
    hold_output_open(program, inner->status, daemon, parent);
    child_exit_as(inner->status);
}

/* Returns false if the arguments name no program. */
static bool read_arguments(int argc, char **argv, struct program *program)
{
    const char *restart_command = getenv("ONWARD_RESTART_CMD");
    bool is_spawned = argc > 2 && !strcmp(argv[1], RANK_SPAWNED);
    const char *detect = getenv("ONWARD_DETECT_S");
    *program = (struct program){.arguments = argv + 1,
                                .is_elastic = is_spawned,
                                .stopped_limit_s = detect ? 2 * strtod(detect, NULL) : 0};
    if (is_spawned) {
        program->file = argv + 2;
        program->arguments = argv + 3;
    } else if (argc > 1 && !strcmp(argv[1], RANK_ELASTIC)) {
        program->is_elastic = true;
        for (char **word = ++program->arguments; *word; word++)
            *word += begins_with(*word, RANK_ESCAPE);
    } else if (argc > 1 && !strcmp(argv[1], RANK_OF_STEP)) {
        program->is_of_step = true;
        program->arguments++;
    } else if (restart_command && *restart_command) {
        program->restart_command = restart_command;
    }
    return argc > 1 && program->arguments[0];
}

int main(int argc, char **argv)
{
    struct child inner;
    struct error error;
    struct program program;
    pid_t daemon = getppid();
    if (argc > 1 && !strcmp(argv[1], RANK_SPAWNED) && !spawned_fetch_environment()) {
        say("onward-rank: the launcher does not tell the environment of a spawned process");
        return NOT_STARTED;
    }
    if (!read_arguments(argc, argv, &program)) {
        say("onward-rank: expected a program");
        return EXIT_USAGE;
    }
    if (rank_report_open(&program.report, !program.is_elastic, program.is_of_step, &error) !=
        ONWARD_OK)
        return say_error(&error);
    if (child_fork(&inner) < 0) {
        say("onward-rank: fork: %s", strerror(errno));
        return NOT_STARTED;
    }
    fcntl(inner.input, F_SETFL, O_NONBLOCK);
    if (inner.pid == 0)
        keep(&program, inner.input, daemon);
    watch(&program, &inner, daemon);
    return NOT_STARTED; /* watch() never returns. */
}
