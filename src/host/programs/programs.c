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

enum { MAX_FAILURES = 5, ADDED_VARIABLES = 3, NOT_EXECUTED = 127 << 8, CLOSE_LOOK_MS = 2 };
enum { WRAPPER_LOOKS = 2 };

static const double first_pause_s = 0.25, proving_s = 30, look_pause_s = 0.25, kill_limit_s = 5;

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

bool programs_are_first(const struct programs *programs)
{
    return programs->start <= 1 && strtoll(variable(programs, "ONWARD_START", "1"), NULL, 10) <= 1;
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

void slot_kill(const struct slot *slot)
{
    if (slot->pid > 0)
        kill(-slot->group, SIGKILL);
    if (slot->link && slot->python > 0) /* A wrapper may have given it another process group. */
        kill(slot->python, SIGKILL);
}

static void close_stream(struct programs *programs, struct stream *stream)
{
    programs_unwatch(programs, stream->fd);
    stream_close(stream, &programs->settings);
}

/* ---- the life of a program ------------------------------------------------------------------ */

/* A relay reports the loss of its program itself. */
static void plan_successor(struct programs *programs, struct slot *slot, int status, bool had_relay)
{
    char end[64];
    bool is_ready = slot->state == SLOT_READY;
    bool is_proven = slot->is_proven || (is_ready && clock_now_s() - slot->since_s > proving_s);
    bool is_first = programs_are_first(programs) && slot->is_initial && slot->rank == 0;
    bool is_wanted = (is_ready || slot->state == SLOT_STARTING) && !programs->needs_mpi;
    slot->state = SLOT_EMPTY;
    if (!is_wanted || is_first)
        return;
    child_describe(&(struct child){.ended = true, .status = status}, end, sizeof end);
    if (!is_ready)
        programs_warn(programs, "%s (process %d) ended with %s before it was ready",
                      slot->is_successor ? "the successor of a lost program" : "a new program",
                      slot->pid, end);
    else if (!had_relay)
        programs_warn(programs, "a program (process %d) was lost while it waited for mpirun",
                      slot->python);
    slot->failures = is_proven ? 0 : slot->failures + 1;
    if (strcmp(variable(programs, "ONWARD_REPLACE", "spawn"), "spawn") != 0)
        return;
    if (slot->failures == MAX_FAILURES) {
        programs_warn(programs,
                      "%d programs in a row ended before they completed a step, the last with %s; "
                      "no other is started in their place",
                      MAX_FAILURES, end);
        return;
    }
    slot->state = SLOT_PAUSING;
    slot->since_s = clock_now_s() + (is_proven ? 0 : first_pause_s * (1 << (slot->failures - 1)));
    slot->is_successor = true;
    slot->is_initial = false;
}

static void end_program(struct programs *programs, struct slot *slot, int status)
{
    slot_kill(slot); /* what the program left behind, such as the processes of a DataLoader */
    if (slot->state == SLOT_STARTING && WIFEXITED(status) && WEXITSTATUS(status) == EXIT_NEEDS_MPI)
        programs->needs_mpi = true;
    close_stream(programs, &slot->streams[0]);
    close_stream(programs, &slot->streams[1]);
    wire_close(&slot->cores);
    bool had_relay = slot->relay != NULL;
    pairing_end(programs, slot, status);
    plan_successor(programs, slot, status, had_relay);
    slot->pid = 0;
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
    char **added = (char **)programs->settings.environment;
    const char *path = variable(programs, INPUT_VARIABLE, NULL);
    int input = path ? stored_input_open(path) : -1;
    if (path && input < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    snprintf(keeper, sizeof keeper, KEEPER_VARIABLE "=%s", programs->address);
    snprintf(number, sizeof number, PROGRAM_VARIABLE "=%lld", (long long)slot->number);
    while (*added)
        added++;
    added[0] = keeper;
    added[1] = number;
    added[2] = slot->is_successor && programs->declared.bytes ? spawned : NULL;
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

static void start_program(struct programs *programs, struct slot *slot)
{
    struct error error;
    int streams[] = {stream_open(&slot->streams[0], 1), stream_open(&slot->streams[1], 2)};
    slot->state = SLOT_STARTING;
    slot->number = ++programs->last_number;
    slot->rank = slot->python = slot->stopped_looks = slot->unlinked_looks = 0;
    slot->is_proven = false;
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
    end_program(programs, slot, NOT_EXECUTED);
}

/* Kills a program that stays stopped. The launcher does that for a program that has a relay.
 * The looks are counted, because a batch system may suspend the keeper together with the program.
 */
static void end_if_stopped(struct programs *programs, struct slot *slot)
{
    double limit_s = 2 * strtod(variable(programs, "ONWARD_DETECT_S", "0"), NULL);
    pid_t pid = slot->link ? slot->python : slot->pid;
    uint64_t mark = process_stop_mark(pid);
    slot->stopped_looks = mark == 0 ? 0 : mark == slot->stop_mark ? slot->stopped_looks + 1 : 1;
    slot->stop_mark = mark;
    if (limit_s <= 0 || slot->stopped_looks * look_pause_s <= limit_s)
        return;
    programs_warn(programs, "process %d was stopped for %g s, and was killed", pid, limit_s);
    slot_kill(slot);
}

/* Kills a wrapper that has outlived its program, so that a successor can start. */
static void end_if_unlinked(struct slot *slot)
{
    if (slot->state == SLOT_READY && !slot->link && ++slot->unlinked_looks > WRAPPER_LOOKS)
        slot_kill(slot);
}

static void start_waiting(struct programs *programs)
{
    programs->waiting = waiting_start(programs->address, programs->settings.environment);
    programs->waiting_start = programs->start;
}

void programs_turn(struct programs *programs)
{
    double now_s = clock_now_s();
    bool looks = now_s >= programs->look_s;
    if (looks)
        programs->look_s = now_s + look_pause_s;
    pairing_turn(programs);
    /* A waiting process that has died is replaced at most once for each mpirun. */
    if (programs->waiting == 0 && programs->start > programs->waiting_start)
        start_waiting(programs);
    for (struct slot *slot = programs->slots; slot; slot = slot->next) {
        for (int i = 0; i < 2; i++)
            if (slot->streams[i].fd >= 0 && !stream_turn(&slot->streams[i], &programs->settings))
                close_stream(programs, &slot->streams[i]);
        if (slot->pid > 0 && !slot->relay && looks) {
            end_if_stopped(programs, slot);
            end_if_unlinked(slot);
        }
        if (slot->state == SLOT_PAUSING && now_s >= slot->since_s)
            start_program(programs, slot);
    }
}

/* A batch system's warning kills a shell around the program, while the program stays to save its
 * state. The keeper has adopted the program or its next wrapper, and watches that from now on. */
static bool outlives_wrapper(struct slot *slot, int status)
{
    struct process heir = {.parent = slot->python};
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
    struct slot *slot = programs->slots;
    while (slot && slot->pid != pid)
        slot = slot->next;
    if (pid == programs->waiting) {
        programs->waiting = 0;
        return true;
    }
    if (!slot || pid <= 0)
        return false;
    pairing_turn(programs); /* The relay's last messages decide whether a successor comes. */
    if (!outlives_wrapper(slot, wait_status))
        end_program(programs, slot, wait_status);
    pairing_turn(programs);
    return true;
}

bool programs_owns(const struct programs *programs, pid_t pid)
{
    pid_t group = getpgid(pid);
    for (const struct slot *slot = programs->slots; slot; slot = slot->next)
        if (slot->pid > 0 && (slot->pid == pid || slot->group == group))
            return true;
    return pid == programs->waiting;
}

/* ---- the number of programs ----------------------------------------------------------------- */

bool slot_is_in_use(const struct slot *slot)
{
    return slot->state == SLOT_PAUSING || slot->state == SLOT_STARTING || slot->state == SLOT_READY;
}

static uint32_t count_in_use(const struct programs *programs)
{
    uint32_t count = 0;
    for (const struct slot *slot = programs->slots; slot; slot = slot->next)
        count += slot_is_in_use(slot);
    return count;
}

void programs_fill(struct programs *programs, uint32_t count)
{
    uint32_t there = count_in_use(programs);
    bool is_initial = programs->last_number == 0;
    struct slot **link = &programs->slots;
    for (; there < count && !programs->needs_mpi; there++, link = &(*link)->next) {
        while (*link && (*link)->state != SLOT_EMPTY)
            link = &(*link)->next;
        if (!*link && !(*link = calloc(1, sizeof **link))) {
            programs_warn(programs, "no memory to start a program");
            return;
        }
        **link = (struct slot){
            .next = (*link)->next, .is_initial = is_initial, .exchange = -1, .cores = -1};
        start_program(programs, *link);
    }
}

static int worth(const struct slot *slot)
{
    return (int)slot->state + (slot->relay != NULL);
}

void programs_want(struct programs *programs, uint32_t count)
{
    programs_fill(programs, count);
    while (count_in_use(programs) > count) {
        struct slot *least = NULL;
        for (struct slot *slot = programs->slots; slot; slot = slot->next)
            if (slot_is_in_use(slot) && (!least || worth(slot) <= worth(least)))
                least = slot;
        if (!least)
            return;
        slot_kill(least);
        least->state = least->pid > 0 ? SLOT_SURPLUS : SLOT_EMPTY;
    }
}

struct programs_count programs_count(const struct programs *programs)
{
    struct programs_count count = {.start = programs->start, .needs_mpi = programs->needs_mpi};
    for (const struct slot *slot = programs->slots; slot; slot = slot->next) {
        count.running += slot->pid > 0 && slot->state != SLOT_SURPLUS;
        count.ready += slot->state == SLOT_READY;
        count.pausing += slot->state == SLOT_PAUSING;
    }
    for (const struct peer *peer = programs->peers; peer; peer = peer->next)
        count.relays += peer->start > 0 && peer->start == programs->start;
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
    programs->initial = programs->failed_status = -1;
    programs->epoll = epoll_create1(EPOLL_CLOEXEC);
    snprintf(programs->address, sizeof programs->address, "%s", settings->address);
    programs->listener = wire_listen(programs->address);
    if (copy->arguments && copy->environment && (copy->directory || !settings->directory) &&
        programs->epoll >= 0 && programs->listener >= 0) {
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
    for (struct slot *slot = programs->slots; slot; slot = slot->next) {
        int status = SIGKILL;
        if (slot->state != SLOT_OVER || !spares_knowing) {
            slot_kill(slot);
            slot->state = slot->pid > 0 ? SLOT_SURPLUS : SLOT_EMPTY;
        }
        if (slot->pid > 0 && waitpid(slot->pid, &status, WNOHANG) != 0)
            end_program(programs, slot, status);
        is_left |= slot->pid > 0;
    }
    return is_left;
}

void programs_close(struct programs *programs, double grace_s)
{
    if (!programs)
        return;
    double end_s = clock_now_s() + grace_s;
    pairing_turn(programs);
    while (end_some(programs, clock_now_s() < end_s) && clock_now_s() < end_s + kill_limit_s) {
        poll(&(struct pollfd){programs->epoll, POLLIN, 0}, 1, CLOSE_LOOK_MS);
        programs_turn(programs);
    }
    pairing_close(programs);
    if (programs->waiting > 0 && kill(programs->waiting, SIGKILL) == 0)
        child_await(&(struct child){.pid = programs->waiting}, kill_limit_s);
    while (programs->slots) {
        struct slot *slot = programs->slots;
        if (slot->pid > 0)
            end_program(programs, slot, SIGKILL);
        programs->slots = slot->next;
        free(slot);
    }
    wire_close(&programs->epoll);
    free((void *)programs->settings.arguments);
    free((void *)programs->settings.environment);
    free((void *)programs->settings.directory);
    free(programs);
}
