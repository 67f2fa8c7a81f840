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
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/process.h"
#include "base/process/child.h"
#include "base/resident.h"
#include "base/spawned.h"
#include "core/slots/slots.h"
#include "host/programs/health_check.h"
#include "host/programs/waiting.h"
#include "host/programs/wire.h"
#include "host/setup/container.h"
#include "host/setup/core_sets.h"
#include "host/setup/stored_input.h"

enum { ADDED_VARIABLES = 3, NOT_EXECUTED = 127 << 8, CLOSE_LOOK_MS = 2, STREAM_BYTES = 16384 };
enum { READS_PER_TURN = 32 }; /* A program that prints without end must not hold up the keeper. */

static const double look_pause_s = 0.25, kill_limit_s = 5, line_limit_s = 0.1;

/* A program's options and arrays. Only relays read the bytes (host/relay/declaration.h). */
struct declared {
    char *bytes; /* NULL: none */
    size_t size;
};

/* The standard output or error of a program, which is passed on in whole lines. */
struct stream {
    size_t size;
    double begun_s; /* when the unfinished line began */
    char line[STREAM_BYTES];
};

/* The processes and descriptors of the program in one slot (core/slots/slots.h). */
struct slot {
    uint32_t index;
    struct child child;
    pid_t group;  /* the process group in which the program started */
    int exchange; /* the memory that the program shares with its relays */
    int cores;    /* holds the program's cores (core_sets.h); -1: it is not bound */
    struct declared declared;
    struct peer *link; /* the connection of the ready program, which may be below a wrapper */
    struct stop_watch stop;
    struct stream streams[2];
};

/* The first message on a connection tells whether a program or a relay is at the other end. */
struct peer {
    struct peer *next;
    int fd;
    pid_t pid;
    struct slot *slot; /* of a ready program */
    int64_t relay;     /* the ID of a relay, or 0 */
    int64_t incarnation;
};

struct programs {
    struct programs_settings settings;
    int epoll, listener;
    char address[WIRE_ADDRESS_BYTES];
    struct program_slots core;
    struct slot *slots[SLOTS_MAX]; /* NULL: the slot has no process */
    struct peer *peers;
    int64_t last_relay;
    struct declared declared; /* of the first program that got ready */
    int initial;              /* that program's initial values */
    struct child waiting;     /* the process of waiting.h */
    int64_t waiting_start;    /* core.start when that process was started */
    double look_s;            /* when to look for stopped programs */
    struct health_check check;
    struct wire_message message;
};

/* Passes an event to the core, and carries out its actions. */
static void programs_tell(struct programs *programs, struct slots_event event);

__attribute__((format(printf, 2, 3))) static void programs_warn(struct programs *programs,
                                                                const char *format, ...)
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
static void programs_watch(const struct programs *programs, int fd)
{
    epoll_ctl(programs->epoll, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN});
}

/* ---- the connections to programs and relays ------------------------------------------------- */

/* The keeper gives each pair a socket of its own, and takes no part in their steps. A program gets
 * its next relay without being asked, and finds it when it misses the old one. So the new relay
 * takes a role at once, and the launcher notices a program that hangs. */

/* A peer that takes no message counts as gone; the next turn removes it. */
static void tell(const struct peer *peer, struct wire_head head, const struct declared *declared,
                 const int *fds, int fd_count)
{
    if (!wire_send(peer->fd, head, declared ? declared->bytes : NULL, declared ? declared->size : 0,
                   fds, fd_count))
        shutdown(peer->fd, SHUT_RDWR);
}

static void tell_word(const struct peer *peer, enum wire_kind kind, int64_t a, int64_t b)
{
    tell(peer, (struct wire_head){.kind = (int32_t)kind, .a = a, .b = b}, NULL, NULL, 0);
}

static void tell_declaration(const struct programs *programs, const struct peer *relay)
{
    if (programs->declared.bytes && relay->relay)
        tell(relay, (struct wire_head){.kind = WIRE_DECLARATION}, &programs->declared,
             &programs->initial, 1);
}

static bool keep(struct declared *declared, const struct wire_message *message)
{
    free(declared->bytes);
    *declared = (struct declared){malloc(message->size + 1), message->size};
    if (declared->bytes)
        memcpy(declared->bytes, message->bytes, message->size);
    return declared->bytes != NULL;
}

static void take_ready(struct programs *programs, struct peer *peer, struct slot *slot)
{
    struct wire_message *message = &programs->message;
    bool has_given_up = message->head.b != 0;
    if (message->fds[1] < 0 || !keep(&slot->declared, message)) {
        programs_tell(programs, (struct slots_event){.type = SLOTS_STUCK, .slot = slot->index});
        return;
    }
    programs_tell(programs, (struct slots_event){.type = SLOTS_READY,
                                                 .slot = slot->index,
                                                 .pid = peer->pid,
                                                 .flag = has_given_up});
    if (programs->core.list[slot->index].state != SLOT_READY) {
        tell_word(peer, WIRE_REFUSED, 0, 0);
        return;
    }
    slot->exchange = wire_take_fd(message, 0);
    slot->link = peer;
    peer->slot = slot;
    if (programs->declared.bytes || has_given_up || !keep(&programs->declared, message))
        return;
    programs->initial = wire_take_fd(message, 1);
    for (const struct peer *each = programs->peers; each; each = each->next)
        tell_declaration(programs, each);
}

static void take_need(struct programs *programs, const char *reason)
{
    if (!programs->core.needs_mpi)
        programs_warn(programs, "the program has to be an MPI process: %.200s", reason);
    programs_tell(programs, (struct slots_event){.type = SLOTS_NEEDS_MPI});
}

static void take_from_program(struct programs *programs, struct peer *peer)
{
    const struct wire_message *message = &programs->message;
    const struct program_slots *core = &programs->core;
    struct slot *slot = NULL;
    for (uint32_t i = 0; i < core->count; i++)
        if (core->list[i].state == SLOT_STARTING && core->list[i].number == message->head.a)
            slot = programs->slots[i];
    if (message->head.kind == WIRE_NEEDS_MPI)
        take_need(programs, message->bytes);
    else if (message->head.code != WIRE_VERSION)
        take_need(programs, "its module onward is of another release");
    else if (slot && !peer->slot)
        take_ready(programs, peer, slot);
    else
        shutdown(peer->fd, SHUT_RDWR);
}

static void take_hello(struct programs *programs, struct peer *peer)
{
    const struct wire_head *head = &programs->message.head;
    if (head->code != WIRE_VERSION || head->a < 1 || peer->slot ||
        programs->core.relay_count == SLOTS_MAX_RELAYS) {
        shutdown(peer->fd, SHUT_RDWR);
        return;
    }
    peer->relay = ++programs->last_relay;
    peer->incarnation = head->c;
    programs_tell(programs, (struct slots_event){.type = SLOTS_RELAY_HELLO,
                                                 .relay = peer->relay,
                                                 .start = head->a,
                                                 .rank = head->b});
    tell_declaration(programs, peer);
    tell_word(peer, WIRE_WELCOME, 0, 0);
}

static void take_from_relay(struct programs *programs, const struct peer *peer)
{
    static const enum slots_event_type types[] = {[WIRE_WANT] = SLOTS_RELAY_WANT,
                                                  [WIRE_PROVEN] = SLOTS_RELAY_PROVEN,
                                                  [WIRE_DROP] = SLOTS_RELAY_DROP,
                                                  [WIRE_OVER] = SLOTS_RELAY_OVER};
    const struct wire_message *message = &programs->message;
    int kind = message->head.kind, pid = (int)message->head.a;
    if (kind == WIRE_DROP && message->size > 0)
        programs_warn(programs, "process %d was killed: %.300s", pid, message->bytes);
    if (kind >= WIRE_WANT && kind <= WIRE_OVER)
        programs_tell(programs,
                      (struct slots_event){.type = types[kind], .relay = peer->relay, .pid = pid});
}

/* Returns false if the peer is gone. */
static bool take_messages(struct programs *programs, struct peer *peer)
{
    enum wire_result result;
    while ((result = wire_receive(peer->fd, &programs->message)) == WIRE_RECEIVED) {
        int kind = programs->message.head.kind;
        if (peer->relay)
            take_from_relay(programs, peer);
        else if (kind == WIRE_HELLO)
            take_hello(programs, peer);
        else if (kind == WIRE_READY || kind == WIRE_NEEDS_MPI)
            take_from_program(programs, peer);
        wire_close_fds(&programs->message);
    }
    return result != WIRE_CLOSED;
}

static void remove_peer(struct programs *programs, struct peer **link)
{
    struct peer *peer = *link;
    *link = peer->next;
    if (peer->relay) {
        programs_tell(programs,
                      (struct slots_event){.type = SLOTS_RELAY_GONE, .relay = peer->relay});
    } else if (peer->slot) {
        peer->slot->link = NULL;
        programs_tell(programs,
                      (struct slots_event){.type = SLOTS_UNLINKED, .slot = peer->slot->index});
    }
    epoll_ctl(programs->epoll, EPOLL_CTL_DEL, peer->fd, NULL);
    wire_close(&peer->fd);
    free(peer);
}

static void accept_peers(struct programs *programs)
{
    int fd;
    pid_t pid;
    while ((fd = wire_accept(programs->listener, &pid)) >= 0) {
        struct peer *peer = malloc(sizeof *peer);
        if (!peer) {
            wire_close(&fd);
            continue;
        }
        *peer = (struct peer){.next = programs->peers, .fd = fd, .pid = pid};
        programs->peers = peer;
        programs_watch(programs, fd);
    }
}

/* Without a socket the relay is given up, and the program keeps its state for the next one. */
static void pair(struct programs *programs, const struct peer *relay, const struct slot *slot)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
        programs_warn(programs, "no socket between a program and its relay: %s", strerror(errno));
        shutdown(relay->fd, SHUT_RDWR);
        return;
    }
    struct wire_head head = {.kind = WIRE_PROGRAM, .a = slot->link->pid};
    tell(relay, head, &slot->declared, (int[]){ends[0], slot->exchange}, 2);
    tell(slot->link, (struct wire_head){.kind = WIRE_RELAY, .a = relay->incarnation}, NULL,
         &ends[1], 1);
    wire_close(&ends[0]);
    wire_close(&ends[1]);
}

static void pairing_carry_out(struct programs *programs, const struct slots_action *action)
{
    const struct peer *relay = programs->peers;
    while (relay->relay != action->relay)
        relay = relay->next;
    if (action->type == SLOTS_DO_PAIR)
        pair(programs, relay, programs->slots[action->slot]);
    else if (action->type == SLOTS_TELL_NONE)
        tell_word(relay, WIRE_NONE, 0, 0);
    else if (action->type == SLOTS_TELL_FORSAKEN)
        tell_word(relay, WIRE_FORSAKEN, 0, 0);
    else
        tell_word(relay, WIRE_ENDED, action->status, action->type == SLOTS_TELL_ENDED);
}

static void pairing_listen(struct programs *programs)
{
    accept_peers(programs);
    for (struct peer **link = &programs->peers; *link;)
        if (take_messages(programs, *link))
            link = &(*link)->next;
        else
            remove_peer(programs, link);
}

static void pairing_close(struct programs *programs)
{
    while (programs->peers)
        remove_peer(programs, &programs->peers);
    wire_close(&programs->listener);
    wire_close(&programs->initial);
    free(programs->declared.bytes);
}

/* ---- the life of a program ------------------------------------------------------------------ */

static void slot_kill(const struct slot *slot)
{
    if (slot && slot->child.pid > 0)
        kill(-slot->group, SIGKILL);
    if (slot && slot->link &&
        slot->link->pid > 0) /* A wrapper may have given it another process group. */
        kill(slot->link->pid, SIGKILL);
}

static void pass_on(const struct programs *programs, struct stream *stream, int number, size_t size)
{
    if (size == 0)
        return;
    programs->settings.output(programs->settings.context, number, stream->line, size);
    stream->size -= size;
    memmove(stream->line, stream->line + size, stream->size);
    stream->begun_s = clock_now_s();
}

/* An unfinished line, such as a progress bar, waits a moment for its end. */
static void hear(const struct programs *programs, struct slot *slot, bool is_last)
{
    for (int number = STDOUT_FILENO; number <= STDERR_FILENO; number++) {
        struct stream *stream = &slot->streams[number - STDOUT_FILENO];
        int *fd = number == STDOUT_FILENO ? &slot->child.output : &slot->child.error_output;
        for (int i = 0; i < READS_PER_TURN; i++) {
            size_t got = child_read(fd, stream->line + stream->size, STREAM_BYTES - stream->size);
            if (got == 0)
                break;
            if (stream->size == 0)
                stream->begun_s = clock_now_s();
            stream->size += got;
            const char *end = memrchr(stream->line, '\n', stream->size);
            if (end || stream->size == STREAM_BYTES)
                pass_on(programs, stream, number,
                        end ? (size_t)(end + 1 - stream->line) : stream->size);
        }
        if (is_last || *fd < 0 || clock_now_s() - stream->begun_s > line_limit_s)
            pass_on(programs, stream, number, stream->size);
    }
}

static void free_slot(struct programs *programs, struct slot *slot)
{
    if (slot->link)
        slot->link->slot = NULL;
    programs->slots[slot->index] = NULL;
    child_close(&slot->child);
    wire_close(&slot->cores);
    wire_close(&slot->exchange);
    free(slot->declared.bytes);
    free(slot);
}

static void end_program(struct programs *programs, uint32_t index, int status)
{
    struct slot *slot = programs->slots[index];
    slot_kill(slot); /* what the program left behind, such as the processes of a DataLoader */
    if (slot)
        hear(programs, slot, true);
    if (programs->core.list[index].state == SLOT_STARTING && WIFEXITED(status) &&
        WEXITSTATUS(status) == EXIT_NEEDS_MPI)
        programs_tell(programs, (struct slots_event){.type = SLOTS_NEEDS_MPI});
    programs_tell(programs,
                  (struct slots_event){.type = SLOTS_EXITED, .slot = index, .status = status});
    if (slot)
        free_slot(programs, slot);
}

/* A successor is told that it is one, and then takes no care of its initial values. So that
 * happens only if the keeper has those of an earlier program. */
static int launch(const struct programs *programs, struct slot *slot, struct error *error)
{
    char keeper[32 + WIRE_ADDRESS_BYTES], number[64], spawned[] = SPAWNED_VARIABLE "=1";
    const struct program_slot *life = &programs->core.list[slot->index];
    char **added = (char **)programs->settings.environment;
    cpu_set_t cpus;
    slot->cores =
        core_sets_take(variable(programs, CORE_SETS_VARIABLE, NULL), CORE_SETS_ANY, &cpus);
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
                              .cpus = slot->cores >= 0 ? &cpus : NULL,
                              .input = CHILD_NULL,
                              .output = CHILD_TERMINAL, /* Python then writes each line at once. */
                              .error_output = CHILD_PIPE};
    char **contained = container_environment(plan.arguments, plan.environment);
    if (contained)
        plan.environment = contained;
    int code =
        stored_input_launch(&slot->child, plan, variable(programs, INPUT_VARIABLE, NULL), error);
    slot->group = slot->child.pid;
    free(contained);
    added[0] = added[1] = added[2] = NULL;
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
    if (launch(programs, slot, &error) != ONWARD_OK)
        programs_warn(programs, "the program could not be started: %.600s", error.text);
    programs_watch(programs, slot->child.output);
    programs_watch(programs, slot->child.error_output);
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
                      slot ? slot->child.pid : 0, end);
}

static void programs_tell(struct programs *programs, struct slots_event event)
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

/* Kills a program that stays stopped. The launcher does that for a program that has a relay. */
static void end_if_stopped(struct programs *programs, struct slot *slot)
{
    double limit_s = 2 * strtod(variable(programs, "ONWARD_DETECT_S", "0"), NULL);
    pid_t pid = slot->link ? slot->link->pid : slot->child.pid;
    if (limit_s <= 0 || process_look_for_stop(&slot->stop, pid) * look_pause_s <= limit_s)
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
    waiting_start(&programs->waiting, programs->address, programs->settings.environment);
    programs->waiting_start = programs->core.start;
}

/* A batch system's warning kills a shell around the program, while the program stays to save its
 * state. The keeper has adopted the program or its next wrapper, and watches that from now on. */
static bool outlives_wrapper(struct slot *slot)
{
    struct process heir = {.parent = slot->link ? slot->link->pid : 0};
    int number = WIFSIGNALED(slot->child.status) ? WTERMSIG(slot->child.status) : 0;
    if (!slot->link || (number != SIGTERM && number != SIGUSR1 && number != SIGUSR2))
        return false;
    while (heir.parent != getpid())
        if (!process_read(heir.parent, &heir))
            return false;
    child_follow(&slot->child, heir.pid);
    return true;
}

void programs_reap(struct programs *programs)
{
    for (uint32_t i = 0; i < programs->core.count; i++) {
        struct slot *slot = programs->slots[i];
        if (!slot || !child_await(&slot->child, 0))
            continue;
        pairing_listen(programs); /* The relay's last messages decide whether a successor comes. */
        if (!outlives_wrapper(slot))
            end_program(programs, i, slot->child.status);
    }
    if (child_await(&programs->waiting, 0))
        programs->waiting = (struct child){.pid = 0};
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
    if (programs->waiting.pid == 0 && programs->core.start > programs->waiting_start)
        start_waiting(programs);
    for (uint32_t index = 0; index < programs->core.count; index++) {
        struct slot *slot = programs->slots[index];
        if (programs->core.list[index].state < SLOT_STARTING)
            continue;
        if (!slot || slot->child.pid == 0) {
            end_program(programs, index, NOT_EXECUTED);
            continue;
        }
        hear(programs, slot, false);
        if (!programs->core.list[index].relay && looks)
            end_if_stopped(programs, slot);
    }
}

/* A forked relay becomes the keeper's child if the waiting process dies. /proc then shows the
 * incarnation of that process, and not the relay's. */
bool programs_owns(const struct programs *programs, pid_t pid, int64_t spared_incarnation)
{
    pid_t group = getpgid(pid);
    for (uint32_t i = 0; i < programs->core.count; i++) {
        const struct slot *slot = programs->slots[i];
        if (slot && slot->child.pid > 0 && (slot->child.pid == pid || slot->group == group))
            return true;
    }
    for (const struct peer *peer = programs->peers; peer; peer = peer->next)
        if (peer->relay && peer->pid == pid && peer->incarnation == spared_incarnation)
            return true;
    return pid == programs->waiting.pid || pid == programs->check.child.pid;
}

/* ---- the number of programs ----------------------------------------------------------------- */

void programs_want(struct programs *programs, uint32_t count, int32_t culprit_pid)
{
    pairing_listen(programs); /* The news decides which programs are missing or worth least. */
    programs_tell(programs,
                  (struct slots_event){.type = SLOTS_WANT, .count = count, .pid = culprit_pid});
}

struct programs_count programs_count(const struct programs *programs)
{
    const struct program_slots *core = &programs->core;
    struct programs_count count = {.start = core->start, .needs_mpi = core->needs_mpi};
    for (uint32_t i = 0; i < core->count; i++) {
        count.running +=
            core->list[i].state >= SLOT_STARTING && core->list[i].state != SLOT_SURPLUS;
        count.ready += core->list[i].state == SLOT_READY;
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
        struct slot *slot = programs->slots[i];
        if (slot && child_await(&slot->child, 0))
            end_program(programs, i, slot->child.status);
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
    child_finish(&programs->waiting, 0);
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
