/* keeper_main.c - the loop of onward-keeper; see keeper.h.
 *
 *     onward-keeper LOCAL_DIRECTORY DETECT_S [local]
 *     onward-keeper --daemon HOST COMMAND...         as mpirun's agent; see daemon_agent.h
 *
 * The task comes from ONWARD_TASK and ONWARD_DIR, by which a later keeper finds this one. */
#include <fcntl.h>
#include <math.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/keeper_call.h"
#include "base/match.h"
#include "base/process.h"
#include "base/process/child.h"
#include "base/say.h"
#include "host/keeper/daemon_agent.h"
#include "host/keeper/keeper.h"
#include "store/copies/local_strays.h"

/* While so many bytes wait for the launcher, the keeper reads no output, and the writers block. */
enum { FULL_BYTES = 1 << 20, PROGRAMS_TURN_MS = 50, OUTPUT_BYTES = 4096 };

enum { STRAYS_LIMIT_S = 10 };

static const double last_words_s = 5;

void keeper_beat(struct keeper *keeper)
{
    if (clock_now_s() < keeper->beat_s)
        return;
    keeper->beat_s = clock_now_s() + keeper->detect_s / KEEPER_BEATS_PER_DETECTION;
    if (!keeper->channel.is_closed && channel_flush(&keeper->channel) == 0)
        channel_send(&keeper->channel, json_object());
}

void keeper_send_output(void *context, int stream, const char *bytes, size_t size)
{
    struct keeper *keeper = context;
    channel_send(&keeper->channel,
                 json_pack("{s:o, s:i}", "output", channel_encode(bytes, size), "stream", stream));
}

static void pass_on_daemon_output(struct keeper *keeper)
{
    char bytes[OUTPUT_BYTES];
    ssize_t got = read(keeper->daemon_output[0], bytes, sizeof bytes);
    if (got > 0)
        keeper_send_output(keeper, STDERR_FILENO, bytes, (size_t)got);
}

static void tell_programs(struct keeper *keeper, struct programs_count *told)
{
    struct programs_count now = programs_count(keeper->programs);
    if (now.ready != told->ready || now.start != told->start || now.relays != told->relays ||
        now.needs_mpi != told->needs_mpi)
        channel_send(&keeper->channel, json_pack("{s:i, s:I, s:i, s:b}", "ready", (int)now.ready,
                                                 "start", (json_int_t)now.start, "relays",
                                                 (int)now.relays, "needs_mpi", now.needs_mpi));
    *told = now;
}

/* Returns whether anything came from the launcher. */
static bool take_orders(struct keeper *keeper)
{
    bool has_heard = false;
    channel_receive(&keeper->channel);
    for (json_t *order; !keeper->has_parted && (order = channel_take(&keeper->channel, NULL, 0));) {
        orders_obey(keeper, order);
        json_decref(order);
        has_heard = true;
    }
    return has_heard;
}

static void wait_for_work(struct keeper *keeper, int signals, bool is_full)
{
    double wait_s = fmax(0, keeper->beat_s - clock_now_s());
    struct pollfd fds[] = {
        {keeper->channel.is_closed ? -1 : STDIN_FILENO, POLLIN, 0},
        {keeper->adoption.listener, POLLIN, 0},
        {keeper->calls.epoll, POLLIN, 0},
        {signals, POLLIN, 0},
        {channel_flush(&keeper->channel) > 0 ? STDOUT_FILENO : -1, POLLOUT, 0},
        {is_full ? -1 : keeper->daemon_output[0], POLLIN, 0},
        {is_full || !keeper->programs ? -1 : programs_fd(keeper->programs), POLLIN, 0}};
    bool is_busy = keeper->programs || keeper->orphan.misses_launcher || keeper->flushing.order;
    int wait_ms = (int)fmin(wait_s * 1e3 + 1, is_busy ? PROGRAMS_TURN_MS : 1000);
    poll(fds, sizeof fds / sizeof *fds, wait_ms);
    child_signals_drop(signals);
}

/* While no launcher is connected, the output waits in its pipes. */
static void serve(struct keeper *keeper, int signals)
{
    struct programs_count told = {.ready = 0};
    bool has_heard = true;
    while (!keeper->has_parted && orphan_turn(keeper, has_heard)) {
        bool is_full = keeper->channel.is_closed || channel_flush(&keeper->channel) > FULL_BYTES;
        wait_for_work(keeper, signals, is_full);
        if (!is_full)
            pass_on_daemon_output(keeper);
        orders_reap(keeper);
        bool is_adopted = adoption_accept(keeper);
        if (is_adopted) {
            told = (struct programs_count){.ready = 0};
            calls_repeat(&keeper->calls);
        }
        calls_turn(&keeper->calls, keeper->is_local);
        has_heard = take_orders(keeper) || is_adopted;
        flushing_turn(keeper);
        memory_kills_look(&keeper->memory_kills, false);
        if (keeper->programs && !is_full)
            programs_turn(keeper->programs);
        if (keeper->programs)
            tell_programs(keeper, &told);
        if (keeper->tidy_s > 0 && clock_now_s() > keeper->tidy_s)
            orders_tidy(keeper);
        if (!keeper->has_parted)
            keeper_beat(keeper);
    }
}

static void send_last_words(struct keeper *keeper)
{
    double deadline_s = clock_now_s() + last_words_s;
    while (channel_flush(&keeper->channel) > 0 && clock_now_s() < deadline_s)
        poll(&(struct pollfd){STDOUT_FILENO, POLLOUT, 0}, 1, PROGRAMS_TURN_MS);
}

/* A launcher that dies as its task completes leaves the copies behind. The search reads run
 * directories, so an alarm ends the keeper if a file server hangs. */
static void remove_strays(const struct keeper *keeper)
{
    alarm(STRAYS_LIMIT_S);
    local_remove_strays(keeper->local_directory);
}

/* A batch system signals every process of the job, and the launcher decides what follows. So the
 * keeper ignores signals. */
static int open_signals(void)
{
    static const int numbers[] = {SIGCHLD, SIGHUP, SIGINT, SIGPIPE, SIGTERM, SIGUSR1, SIGUSR2};
    sigset_t set;
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        sigaddset(&set, numbers[i]);
    signal(SIGCHLD, SIG_DFL); /* An inherited SIG_IGN would hide the children's exits. */
    sigprocmask(SIG_BLOCK, &set, NULL);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* An agent such as srun passes on the launcher's variables, which later starts may lack. Each start
 * brings its own. */
static void forget_task_variables(void)
{
    char name[128];
    for (char **each = environ; *each;) {
        size_t length = strcspn(*each, "=");
        bool is_ours = begins_with(*each, "ONWARD_") || begins_with(*each, KEEPER_VARIABLE "=") ||
                       begins_with(*each, CHANNEL_VARIABLE "=");
        if (!is_ours || length >= sizeof name) {
            each++;
            continue;
        }
        snprintf(name, sizeof name, "%.*s", (int)length, *each);
        unsetenv(name); /* The next variable moves into *each. */
    }
}

static bool read_arguments(struct keeper *keeper, int argc, char **argv)
{
    /* These strings of the initial environment stay valid after unsetenv. */
    keeper->task = (struct leftover_choice){.task = getenv("ONWARD_TASK"),
                                            .base = getenv("ONWARD_DIR"),
                                            .mark = getenv(LEFTOVERS_MARK)};
    if (argc < 3 || argc > 4 || !keeper->task.task || !keeper->task.base)
        return false;
    const char *slash = keeper->task.mark ? strchr(keeper->task.mark, '/') : NULL;
    keeper->token = slash ? slash + 1 : NULL;
    keeper->local_directory = argv[1];
    keeper->dying_since_ticks = process_ticks_now();
    keeper->is_local = argc == 4;
    keeper->detect_s = keeper->orphan.election.detect_s = strtod(argv[2], NULL);
    int length = snprintf(keeper->run_directory, sizeof keeper->run_directory, "%s/%s",
                          keeper->task.base, keeper->task.task);
    return keeper->detect_s > 0 && length < (int)sizeof keeper->run_directory;
}

int main(int argc, char **argv)
{
    static struct keeper keeper;
    struct error error;
    if (argc > 1 && !strcmp(argv[1], DAEMON_AGENT_OPTION))
        return daemon_agent_run(argc - 2, argv + 2);
    if (argc == 2 && !strcmp(argv[1], KEEPER_SESSION_OPTION))
        return prctl(PR_SET_NAME, "onward-session") != 0 || getchar() != EOF;
    if (!read_arguments(&keeper, argc, argv)) {
        say("onward-keeper: expected to be started by onward");
        return EXIT_USAGE;
    }
    forget_task_variables();
    int signals = open_signals();
    if (signals < 0 || pipe2(keeper.daemon_output, O_CLOEXEC) != 0 ||
        fcntl(keeper.daemon_output[0], F_SETFL, O_NONBLOCK) != 0 ||
        fcntl(STDIN_FILENO, F_SETFL, O_NONBLOCK) != 0 ||
        fcntl(STDOUT_FILENO, F_SETFL, O_NONBLOCK) != 0) {
        say("onward-keeper: cannot set up its descriptors: %m");
        return 1;
    }
    adoption_offer(&keeper);
    if (child_adopt_orphans(&error) != ONWARD_OK)
        return say_error(&error);
    channel_open(&keeper.channel, STDIN_FILENO, STDOUT_FILENO);
    if (!calls_open(&keeper.calls, &keeper.channel, keeper.token)) {
        say("onward-keeper: cannot listen to the processes of its host: %m");
        return 1;
    }
    serve(&keeper, signals);
    calls_close(&keeper.calls);
    wire_close(&keeper.adoption.listener);
    if (keeper.has_parted)
        send_last_words(&keeper);
    else
        orders_abandon(&keeper);
    channel_close(&keeper.channel);
    orphan_close(&keeper);
    if (!keeper.has_parted)
        remove_strays(&keeper);
    if (keeper.flushing.order) /* HDF5's handler at exit would wait for that thread. */
        _exit(0);
    activity_clear(&keeper.activity);
    activity_clear(&keeper.rank_activity);
    return 0;
}
