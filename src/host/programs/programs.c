/* programs.c - starts resident programs and their successors, and ends them. See programs.h. */
#include "host/programs/programs.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/process.h"
#include "base/process/child.h"
#include "base/resident.h"
#include "base/spawned.h"
#include "host/programs/programs_internal.h"
#include "host/programs/waiting.h"
#include "host/setup/container.h"
#include "host/setup/core_sets.h"
#include "host/setup/stored_input.h"

enum { ADDED_VARIABLES = 3, NOT_EXECUTED = 127 << 8, CLOSE_LOOK_MS = 2 };

static const double look_pause_s = 0.25, kill_limit_s = 5;

void programs_warn(struct programs *programs, const char *format, ...)
{
    char text[ERROR_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    programs->settings.warn(programs->settings.context, text);
}

static const char *variable(const struct programs *programs, const char *name, const char *absent)
{
    size_t length = strlen(name);
    for (char *const *each = programs->settings.environment; *each; each++)
        if (!strncmp(*each, name, length) && (*each)[length] == '=')
            return *each + length + 1;
    return absent;
}

/* If epoll has no room for the descriptor, the keeper's regular turns still serve it. */
void programs_watch(const struct programs *programs, int fd)
{
    epoll_ctl(programs->epoll, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN});
}

void programs_unwatch(const struct programs *programs, int fd)
{
    epoll_ctl(programs->epoll, EPOLL_CTL_DEL, fd, NULL);
}

static void slot_kill(const struct slot *slot)
{
    if (slot && slot->pid > 0)
        kill(-slot->group, SIGKILL);
    if (slot && slot->link &&
        slot->link->pid > 0) /* A wrapper may have given it another process group. */
        kill(slot->link->pid, SIGKILL);
}

static void close_stream(struct programs *programs, struct stream *stream)
{
    programs_unwatch(programs, stream->fd);
    stream_close(stream, &programs->settings);
}

/* ---- the life of a program ------------------------------------------------------------------ */

static void free_slot(struct programs *programs, struct slot *slot)
{
    if (slot->link)
        slot->link->slot = NULL;
    programs->slots[slot->index] = NULL;
    wire_close(&slot->cores);
    wire_close(&slot->exchange);
    free(slot->declared.bytes);
    free(slot);
}

static void end_program(struct programs *programs, uint32_t index, int status)
{
    struct slot *slot = programs->slots[index];
    slot_kill(slot); /* what the program left behind, such as the processes of a DataLoader */
    for (int i = 0; slot && i < 2; i++)
        close_stream(programs, &slot->streams[i]);
    if (programs->core.list[index].state == SLOT_STARTING && WIFEXITED(status) &&
        WEXITSTATUS(status) == EXIT_NEEDS_MPI)
        programs_tell(programs, (struct slots_event){.type = SLOTS_NEEDS_MPI});
    programs_tell(programs,
                  (struct slots_event){.type = SLOTS_EXITED, .slot = index, .status = status});
    if (slot)
        free_slot(programs, slot);
}

/* A child inherits the cores of the keeper, which therefore moves to them for a moment. */
static int launch_bound(const struct programs *programs, struct slot *slot,
                        const struct child_plan *plan, struct error *error)
{
    cpu_set_t own, cpus;
    struct child child;
    slot->cores =
        core_sets_take(variable(programs, CORE_SETS_VARIABLE, NULL), CORE_SETS_ANY, &cpus);
    bool is_bound = slot->cores >= 0 && sched_getaffinity(0, sizeof own, &own) == 0 &&
                    sched_setaffinity(0, sizeof cpus, &cpus) == 0;
    int code = child_launch(&child, plan, error);
    if (is_bound)
        sched_setaffinity(0, sizeof own, &own);
    slot->pid = slot->group = child.pid;
    return code;
}

/* A successor is told that it is one, and then takes no care of its initial values. So that
 * happens only if the keeper has those of an earlier program. */
static int launch(const struct programs *programs, struct slot *slot, const int streams[2],
                  struct error *error)
{
    char keeper[32 + WIRE_ADDRESS_BYTES], number[64], spawned[] = SPAWNED_VARIABLE "=1";
    const struct program_slot *life = &programs->core.list[slot->index];
    char **added = (char **)programs->settings.environment;
    const char *path = variable(programs, INPUT_VARIABLE, NULL);
    int input = path ? stored_input_open(path) : -1;
    if (path && input < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    snprintf(keeper, sizeof keeper, KEEPER_VARIABLE "=%s", programs->address);
    snprintf(number, sizeof number, PROGRAM_VARIABLE "=%lld", (long long)life->number);
    while (*added)
        added++;
    added[0] = keeper;
    added[1] = number;
    added[2] = life->is_successor && programs->declared.bytes ? spawned : NULL;
    struct child_plan plan = {.arguments = programs->settings.arguments,
                              .environment = programs->settings.environment,
                              .directory = programs->settings.directory,
                              .input = path ? input : CHILD_NULL,
                              .output = streams[0],
                              .error_output = streams[1]};
    char **contained = container_environment(plan.arguments, plan.environment);
    if (contained)
        plan.environment = contained;
    int code = launch_bound(programs, slot, &plan, error);
    free(contained);
    added[0] = added[1] = added[2] = NULL;
    wire_close(&input);
    return code;
}

/* The next turn ends a slot that has got no process. */
static void start_program(struct programs *programs, uint32_t index)
{
    struct error error;
    struct slot *slot = programs->slots[index] = malloc(sizeof *slot);
    if (!slot) {
        programs_warn(programs, "no memory to start a program");
        return;
    }
    *slot = (struct slot){.index = index, .exchange = -1, .cores = -1};
    int streams[] = {stream_open(&slot->streams[0], 1), stream_open(&slot->streams[1], 2)};
    int code = streams[0] < 0 || streams[1] < 0
                   ? error_set_errno(&error, ONWARD_ERR_IO, errno, "no pipe for its output")
                   : launch(programs, slot, streams, &error);
    for (int i = 0; i < 2; i++) {
        wire_close(&streams[i]);
        programs_watch(programs, slot->streams[i].fd);
    }
    if (code == ONWARD_OK)
        return;
    programs_warn(programs, "the program could not be started: %.600s", error.text);
    slot->pid = 0;
}

static void warn_of_end(struct programs *programs, const struct slots_action *action)
{
    char end[64];
    const struct slot *slot = programs->slots[action->slot];
    child_describe(&(struct child){.ended = true, .status = action->status}, end, sizeof end);
    if (action->type == SLOTS_WARN_UNPAIRED)
        programs_warn(programs, "a program (process %d) was lost while it waited for mpirun",
                      programs->core.list[action->slot].pid);
    else if (action->type == SLOTS_WARN_GIVEN_UP)
        programs_warn(programs,
                      "%d programs in a row ended before they completed a step, the last with %s; "
                      "no other is started in their place",
                      SLOTS_MAX_FAILURES, end);
    else
        programs_warn(programs, "%s (process %d) ended with %s before it was ready",
                      action->type == SLOTS_WARN_NEW ? "a new program"
                                                     : "the successor of a lost program",
                      slot ? slot->pid : 0, end);
}

void programs_tell(struct programs *programs, struct slots_event event)
{
    event.now_s = clock_now_s();
    slots_step(&programs->core, &event);
    for (uint32_t i = 0; i < programs->core.action_count; i++) {
        const struct slots_action *action = &programs->core.actions[i];
        if (action->relay)
            pairing_carry_out(programs, action);
        else if (action->type == SLOTS_DO_CHECK)
            health_check_start(&programs->check, variable(programs, HEALTH_CHECK_VARIABLE, ""),
                               programs->settings.environment, programs->settings.directory);
        else if (action->type == SLOTS_DO_START)
            start_program(programs, action->slot);
        else if (action->type == SLOTS_DO_KILL)
            slot_kill(programs->slots[action->slot]);
        else
            warn_of_end(programs, action);
    }
}

/* Kills a program that stays stopped. The launcher does that for a program that has a relay.
 * The looks are counted, because a batch system may suspend the keeper together with the program.
 */
static void end_if_stopped(struct programs *programs, struct slot *slot)
{
    double limit_s = 2 * strtod(variable(programs, "ONWARD_DETECT_S", "0"), NULL);
    pid_t pid = slot->link ? slot->link->pid : slot->pid;
    uint64_t mark = process_stop_mark(pid);
    slot->stopped_looks = mark == 0 ? 0 : mark == slot->stop_mark ? slot->stopped_looks + 1 : 1;
    slot->stop_mark = mark;
    if (limit_s <= 0 || slot->stopped_looks * look_pause_s <= limit_s)
        return;
    programs_warn(programs, "process %d was stopped for %g s, and was killed", pid, limit_s);
    programs_tell(programs, (struct slots_event){.type = SLOTS_STUCK, .slot = slot->index});
}

static void look_at_check(struct programs *programs)
{
    const char *failure = programs->check.failure;
    if (!programs->core.is_checking || !health_check_is_over(&programs->check))
        return;
    if (*failure)
        programs->settings.accuse(programs->settings.context, failure);
    programs_tell(programs, (struct slots_event){.type = SLOTS_CHECKED, .flag = !*failure});
}

static void start_waiting(struct programs *programs)
{
    programs->waiting = waiting_start(programs->address, programs->settings.environment);
    programs->waiting_start = programs->core.start;
}

void programs_turn(struct programs *programs)
{
    double now_s = clock_now_s();
    bool looks = now_s >= programs->look_s;
    if (looks)
        programs->look_s = now_s + look_pause_s;
    pairing_listen(programs);
    look_at_check(programs);
    programs_tell(programs, (struct slots_event){.type = SLOTS_TICK});
    /* A waiting process that has died is replaced at most once for each mpirun. */
    if (programs->waiting == 0 && programs->core.start > programs->waiting_start)
        start_waiting(programs);
    for (uint32_t index = 0; index < programs->core.count; index++) {
        struct slot *slot = programs->slots[index];
        if (programs->core.list[index].state < SLOT_STARTING)
            continue;
        if (!slot || slot->pid == 0) {
            end_program(programs, index, NOT_EXECUTED);
            continue;
        }
        for (int i = 0; i < 2; i++)
            if (slot->streams[i].fd >= 0 && !stream_turn(&slot->streams[i], &programs->settings))
                close_stream(programs, &slot->streams[i]);
        if (!programs->core.list[index].relay && looks)
            end_if_stopped(programs, slot);
    }
}

/* A batch system's warning kills a shell around the program, while the program stays to save its
 * state. The keeper has adopted the program or its next wrapper, and watches that from now on. */
static bool outlives_wrapper(struct slot *slot, int status)
{
    struct process heir = {.parent = slot->link ? slot->link->pid : 0};
    int number = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    if (!slot->link || (number != SIGTERM && number != SIGUSR1 && number != SIGUSR2))
        return false;
    while (heir.parent != getpid())
        if (!process_read(heir.parent, &heir))
            return false;
    slot->pid = heir.pid;
    return true;
}

bool programs_take_exit(struct programs *programs, pid_t pid, int wait_status)
{
    if (pid == programs->waiting) {
        programs->waiting = 0;
        return true;
    }
    if (pid == programs->check.child.pid) {
        programs->check.child.ended = true;
        programs->check.child.status = wait_status;
        return true;
    }
    for (uint32_t i = 0; i < programs->core.count; i++) {
        if (!programs->slots[i] || programs->slots[i]->pid != pid)
            continue;
        pairing_listen(programs); /* The relay's last messages decide whether a successor comes. */
        if (!outlives_wrapper(programs->slots[i], wait_status))
            end_program(programs, i, wait_status);
        return true;
    }
    return false;
}

/* A forked relay becomes the keeper's child if the waiting process dies. /proc then shows the
 * incarnation of that process, and not the relay's. */
bool programs_owns(const struct programs *programs, pid_t pid, int64_t spared_incarnation)
{
    pid_t group = getpgid(pid);
    for (uint32_t i = 0; i < programs->core.count; i++) {
        const struct slot *slot = programs->slots[i];
        if (slot && slot->pid > 0 && (slot->pid == pid || slot->group == group))
            return true;
    }
    for (const struct peer *peer = programs->peers; peer; peer = peer->next)
        if (peer->relay && peer->pid == pid && peer->incarnation == spared_incarnation)
            return true;
    return pid == programs->waiting || pid == programs->check.child.pid;
}

/* ---- the number of programs ----------------------------------------------------------------- */

void programs_want(struct programs *programs, uint32_t count)
{
    pairing_listen(programs); /* The news decides which programs are missing or worth least. */
    programs_tell(programs, (struct slots_event){.type = SLOTS_WANT, .count = count});
}

struct programs_count programs_count(const struct programs *programs)
{
    const struct program_slots *core = &programs->core;
    struct programs_count count = {.start = core->start, .needs_mpi = core->needs_mpi};
    for (uint32_t i = 0; i < core->count; i++) {
        count.running +=
            core->list[i].state >= SLOT_STARTING && core->list[i].state != SLOT_SURPLUS;
        count.ready += core->list[i].state == SLOT_READY;
        count.ending += core->list[i].state == SLOT_OVER;
    }
    for (uint32_t i = 0; i < core->relay_count; i++)
        count.relays += core->relays[i].start == core->start;
    return count;
}

/* ---- opening and closing -------------------------------------------------------------------- */

/* Copies the words that begin with none of `skipped` into one block, with room for `more`. */
static char **copy_words(char *const *words, const char *const *skipped, size_t more)
{
    size_t count = 0, bytes = 0;
    for (; words[count]; count++)
        bytes += strlen(words[count]) + 1;
    char **copy = calloc(1, (count + more + 1) * sizeof *copy + bytes), **next = copy;
    if (!copy)
        return NULL;
    for (char *text = (char *)(copy + count + more + 1); *words; words++)
        if (!begins_with_any(*words, skipped)) {
            *next++ = text;
            text = stpcpy(text, *words) + 1;
        }
    return copy;
}

int programs_open(const struct programs_settings *settings, struct programs **result,
                  struct error *error)
{
    static const char *const none[] = {NULL};
    static const char *const own[] = {KEEPER_VARIABLE "=", PROGRAM_VARIABLE "=",
                                      SPAWNED_VARIABLE "=", NULL};
    struct programs *programs = *result = calloc(1, sizeof *programs);
    if (!programs)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the programs");
    struct programs_settings *copy = &programs->settings;
    *copy = *settings;
    copy->arguments = copy_words(settings->arguments, none, 0);
    copy->environment = copy_words(settings->environment, own, ADDED_VARIABLES);
    copy->directory = settings->directory ? strdup(settings->directory) : NULL;
    programs->initial = -1;
    programs->epoll = epoll_create1(EPOLL_CLOEXEC);
    snprintf(programs->address, sizeof programs->address, "%s", settings->address);
    programs->listener = wire_listen(programs->address);
    if (copy->arguments && copy->environment && (copy->directory || !settings->directory) &&
        programs->epoll >= 0 && programs->listener >= 0) {
        programs->core.replaces = !strcmp(variable(programs, "ONWARD_REPLACE", "spawn"), "spawn");
        programs->core.checks = *variable(programs, HEALTH_CHECK_VARIABLE, "") != '\0';
        programs->core.is_first = strtoll(variable(programs, "ONWARD_START", "1"), NULL, 10) <= 1;
        programs_watch(programs, programs->listener);
        start_waiting(programs);
        return ONWARD_OK;
    }
    int code = error_set_errno(error, ONWARD_ERR_IO, errno, "the socket for programs and relays");
    programs_close(programs, 0);
    *result = NULL;
    return code;
}

int programs_fd(const struct programs *programs)
{
    return programs->epoll;
}

/* Returns whether a program is left. */
static bool end_some(struct programs *programs, bool spares_knowing)
{
    bool is_left = false;
    programs_tell(programs, (struct slots_event){.type = SLOTS_CLOSE, .flag = spares_knowing});
    for (uint32_t i = 0; i < programs->core.count; i++) {
        const struct slot *slot = programs->slots[i];
        int status = SIGKILL;
        if (slot && slot->pid > 0 && waitpid(slot->pid, &status, WNOHANG) != 0)
            end_program(programs, i, status);
        is_left |= programs->slots[i] != NULL;
    }
    return is_left;
}

void programs_close(struct programs *programs, double grace_s)
{
    if (!programs)
        return;
    double end_s = clock_now_s() + grace_s;
    pairing_listen(programs);
    while (end_some(programs, clock_now_s() < end_s) && clock_now_s() < end_s + kill_limit_s) {
        poll(&(struct pollfd){programs->epoll, POLLIN, 0}, 1, CLOSE_LOOK_MS);
        programs_turn(programs);
    }
    pairing_close(programs);
    if (programs->waiting > 0 && kill(programs->waiting, SIGKILL) == 0)
        child_await(&(struct child){.pid = programs->waiting}, kill_limit_s);
    for (uint32_t i = 0; i < programs->core.count; i++)
        if (programs->slots[i])
            end_program(programs, i, SIGKILL);
    programs->check.until_s = 0;
    health_check_is_over(&programs->check);
    wire_close(&programs->epoll);
    free((void *)programs->settings.arguments);
    free((void *)programs->settings.environment);
    free((void *)programs->settings.directory);
    free(programs);
}
