/* rank_process.c - see rank_process.h. */
#include "fixed_ranks/member/rank_process.h"

#include <errno.h>
#include <glob.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/sandbox.h"
#include "fixed_ranks/member/protocol.h"

enum { KILL_S = 3, LOOK_NS = 20000000 };

/* The runner's context: the rank's command, with onward's entry before the script. */
struct launch_context {
    struct rank_command command;
    const char *entry, *files_library; /* entry NULL: the command is no script of Python */
    char address[WIRE_ADDRESS_BYTES];
    struct texts arguments;
};

/* The entry gives the script the user's values of LD_PRELOAD and PYTHONHASHSEED back. A fixed
 * PYTHONHASHSEED makes sets of strings keep their order in a new start. */
static void set_entry_variables(const struct launch_context *context, struct texts *environment)
{
    const char *users = getenv("LD_PRELOAD");
    texts_set(environment, "LD_PRELOAD", "%s%s%s", users ? users : "", users ? ":" : "",
              context->files_library);
    if (getenv(SANDBOX_VARIABLE))
        texts_set(environment, SANDBOX_VARIABLE, "%s", getenv(SANDBOX_VARIABLE));
    if (!getenv("PYTHONHASHSEED"))
        texts_set(environment, "PYTHONHASHSEED", "20261");
}

/* `python -u SCRIPT...` becomes `python -u ENTRY ADDRESS RUN SCRIPT...`. The runner prepares one
 * command in its life, so nothing is freed. */
static int prepare(void *launch_context, const void *order, struct runner_launch *launch,
                   struct error *error)
{
    struct launch_context *context = launch_context;
    struct texts *environment = &context->command.environment;
    int code = rank_command_prepare(&context->command, order, launch, error);
    if (code != ONWARD_OK || !context->entry)
        return code;
    const char *const first[] = {
        launch->arguments[0], launch->arguments[1],           context->entry,
        context->address,     context->command.settings->run, NULL};
    texts_add_all(&context->arguments, (char *const *)first);
    texts_add_all(&context->arguments, launch->arguments + 2);
    set_entry_variables(context, environment);
    launch->arguments = context->arguments.at;
    launch->environment = environment->at;
    return context->arguments.lacks_memory || environment->lacks_memory
               ? error_set(error, ONWARD_ERR_MEMORY, "the command: out of memory")
               : ONWARD_OK;
}

int rank_processes_open(struct rank_processes *all, const struct rank_settings *settings,
                        struct error *error)
{
    *all = (struct rank_processes){
        .settings = settings, .tees = {{.fd = -1}, {.fd = -1}}, .hang_ups = -1};
    for (int i = 0; i < JOB_STEP_MAX_MEMBER_RANKS; i++)
        all->list[i] = (struct rank_process){.listener = -1, .socket = -1, .pidfd = -1};
    if ((all->is_of_step = step_rank_open(&all->step)))
        return ONWARD_OK;
    struct launch_context context = {.command.settings = settings,
                                     .entry = getenv(SCRIPT_ENTRY_VARIABLE),
                                     .files_library = getenv(SCRIPT_FILES_VARIABLE)};
    struct runner_settings runner = {.order_bytes = sizeof(struct rank_order),
                                     .grace_s = settings->grace_s,
                                     .background_s = RANK_BACKGROUND_S,
                                     .context = &context,
                                     .prepare = prepare};
    if (!context.files_library || !settings->command[1] || !settings->command[2])
        context.entry = NULL;
    snprintf(context.address, sizeof context.address, "onward-rank/%ld/%lld", (long)getpid(),
             (long long)clock_ns());
    int code = runner_start(&runner, &all->runner, error);
    if (code == ONWARD_OK && (all->list[0].listener = wire_listen(context.address)) < 0)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "the socket for the script");
    return code;
}

struct rank_process *rank_processes_add(struct rank_processes *all, int32_t rank)
{
    all->list[all->count].rank = rank;
    return &all->list[all->count++];
}

static int listen_for_ranks(struct rank_processes *all, struct error *error)
{
    if ((all->hang_ups = epoll_create1(EPOLL_CLOEXEC)) < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "the sockets for the ranks");
    int code = step_rank_expect_end(&all->step, error);
    for (uint32_t i = 0; i < all->count && code == ONWARD_OK; i++)
        code = step_rank_listen((uint32_t)all->list[i].rank, &all->list[i].listener, error);
    return code;
}

int rank_processes_begin(struct rank_processes *all, const struct rank_order *order,
                         struct error *error)
{
    if (all->is_of_step)
        return listen_for_ranks(all, error);
    rank_logs_follow(all->settings, order, all->tees);
    all->has_begun = runner_give(all->runner, order, 1);
    return all->has_begun
               ? ONWARD_OK
               : error_set(error, ONWARD_ERR_IO, "the runner of rank %u is gone", order->name.id);
}

static void number_end(struct rank_processes *all, struct rank_process *process)
{
    if (process->end_order == 0)
        process->end_order = ++all->end_count;
}

/* The site's launcher kills all ranks right after one has crashed. Only the order shows which. */
static void note_end(struct rank_processes *all, struct rank_process *process,
                     struct runner_result result)
{
    if (process->has_ended)
        return;
    for (struct epoll_event event;
         all->hang_ups >= 0 && epoll_wait(all->hang_ups, &event, 1, 0) > 0;)
        number_end(all, event.data.ptr);
    number_end(all, process);
    process->result = result;
    process->has_ended = true;
}

static void take_result(struct rank_processes *all)
{
    struct runner_result results[RUNNER_RESULTS_AT_ONCE];
    int count = runner_take(all->runner, results, RUNNER_RESULTS_AT_ONCE);
    if (count < 0) /* The script has died with its runner. */
        note_end(all, all->list, (struct runner_result){.signal = SIGKILL});
    for (int i = 0; i < count; i++)
        if (results[i].news == RUNNER_RESULT)
            note_end(all, all->list, results[i]);
}

static void take_connection(const struct rank_processes *all, struct rank_process *process)
{
    if ((process->socket = wire_accept(process->listener, &process->pid)) < 0)
        return;
    wire_close(&process->listener);
    if (!all->is_of_step)
        return;
    process->pidfd = step_rank_watch(process->pid);
    /* If this fails, the rank's end counts from when the member reads of it. */
    epoll_ctl(all->hang_ups, EPOLL_CTL_ADD, process->socket,
              &(struct epoll_event){EPOLLONESHOT, {.ptr = process}});
}

void rank_processes_wait(struct rank_processes *all, int64_t limit_ns, bool wants_message)
{
    struct pollfd fds[JOB_STEP_MAX_MEMBER_RANKS + 1], *end = &fds[all->count];
    *end = (struct pollfd){all->is_of_step          ? all->step.ended_call
                           : all->list[0].has_ended ? -1
                                                    : runner_fd(all->runner),
                           POLLIN, 0};
    for (uint32_t i = 0; i < all->count; i++) {
        const struct rank_process *process = &all->list[i];
        bool is_read = wants_message && process->is_heeded && process->socket >= 0;
        fds[i] = (struct pollfd){is_read ? process->socket : process->listener, POLLIN, 0};
    }
    struct timespec limit = {limit_ns / 1000000000, limit_ns % 1000000000};
    ppoll(fds, all->count + 1, &limit, NULL); /* A signal only ends the wait early. */
    if (end->revents && all->is_of_step)
        step_rank_take_end(&all->step);
    else if (end->revents)
        take_result(all);
    for (uint32_t i = 0; i < all->count; i++) {
        struct rank_process *process = &all->list[i];
        if (all->step.has_step_ended && process->socket < 0)
            note_end(all, process, (struct runner_result){.exit_status = 0});
        if (fds[i].revents && process->listener >= 0)
            take_connection(all, process);
        process->is_readable = fds[i].revents || process->has_ended;
    }
    for (int i = 0; wants_message && i < 2; i++)
        rank_tee_look(&all->tees[i], all->list[0].has_ended);
}

bool rank_process_receive(struct rank_processes *all, struct rank_process *process,
                          struct wire_message *message)
{
    if (process->socket < 0 || !process->is_heeded || !process->is_readable)
        return false;
    enum wire_result result = wire_receive(process->socket, message);
    int32_t kind = result == WIRE_RECEIVED ? message->head.kind : 0;
    if (kind == SCRIPT_COUNTER && !process->counter)
        process->counter = step_counter_map(message->fds[0]);
    if (result == WIRE_RECEIVED)
        wire_close_fds(message);
    if (all->is_of_step && (kind == SCRIPT_FAILS || kind == SCRIPT_ENDS))
        note_end(all, process, (struct runner_result){.exit_status = (uint8_t)message->head.a});
    if (all->is_of_step && result == WIRE_CLOSED)
        note_end(all, process, (struct runner_result){.signal = SIGKILL});
    if (result == WIRE_CLOSED)
        wire_close(&process->socket);
    return result == WIRE_RECEIVED;
}

static bool blocks_termination(long pid)
{
    char text[256];
    unsigned long long blocked = 0, ignored = 0;
    snprintf(text, sizeof text, "/proc/%ld/status", pid);
    FILE *file = fopen(text, "re");
    while (file && fgets(text, sizeof text, file))
        if (sscanf(text, "SigBlk: %llx", &blocked) != 1 &&
            sscanf(text, "SigIgn: %llx", &ignored) == 1)
            break;
    if (file)
        fclose(file);
    return (blocked | ignored) >> (SIGTERM - 1) & 1;
}

/* A script may go on behind a command that SIGTERM has cut short. Loading processes block it. */
static bool may_lose_command(pid_t script)
{
    char pattern[64];
    glob_t lists;
    snprintf(pattern, sizeof pattern, "/proc/%ld/task/*/children", (long)script);
    bool may_lose = glob(pattern, GLOB_NOSORT, NULL, &lists) != 0;
    for (size_t i = 0; !may_lose && i < lists.gl_pathc; i++) {
        FILE *file = fopen(lists.gl_pathv[i], "re");
        for (long child; file && fscanf(file, "%ld", &child) == 1;)
            may_lose |= !blocks_termination(child);
        if (file)
            fclose(file);
    }
    globfree(&lists);
    return may_lose;
}

bool rank_processes_terminate(struct rank_processes *all)
{
    static struct wire_message message;
    struct rank_process *script = all->list;
    int64_t deadline_ns = clock_ns() + duration_ns(all->settings->grace_s + KILL_S);
    if (!all->has_begun || script->has_ended)
        return false;
    bool is_undisturbed = script->socket >= 0 && !may_lose_command(script->pid),
         has_finished = false;
    if (!runner_end_all(all->runner))
        return false;
    /* A script that trains then goes on without onward. */
    if (script->socket >= 0 && shutdown(script->socket, SHUT_WR) != 0)
        wire_close(&script->socket);
    script->is_heeded = true;
    while (!script->has_ended && clock_ns() < deadline_ns) {
        rank_processes_wait(all, LOOK_NS, true);
        while (rank_process_receive(all, script, &message))
            has_finished |= message.head.kind == SCRIPT_ENDS;
    }
    return is_undisturbed && has_finished && script->has_ended && script->result.signal == 0 &&
           script->result.exit_status == 0;
}

void rank_processes_close(struct rank_processes *all)
{
    runner_stop(all->runner, false);
    all->runner = NULL;
    step_rank_close(&all->step);
    for (int i = 0; i < 2; i++) {
        rank_tee_look(&all->tees[i], true);
        rank_tee_close(&all->tees[i]);
    }
    wire_close(&all->hang_ups);
    for (struct rank_process *each = all->list; each < all->list + JOB_STEP_MAX_MEMBER_RANKS;
         each++) {
        each->has_ended = true;
        wire_close(&each->socket);
        wire_close(&each->listener);
        wire_close(&each->pidfd);
    }
}
