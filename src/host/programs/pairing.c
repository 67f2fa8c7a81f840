/* pairing.c - the keeper's connections to programs and relays.
 *
 * The keeper gives each pair a socket of its own, and takes no part in their steps. A program gets
 * its next relay without being asked, and finds it when it misses the old one. So the new relay
 * takes a role at once, and the launcher notices a program that hangs. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "host/programs/programs_internal.h"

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
    programs_unwatch(programs, peer->fd);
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

void pairing_carry_out(struct programs *programs, const struct slots_action *action)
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

void pairing_listen(struct programs *programs)
{
    accept_peers(programs);
    for (struct peer **link = &programs->peers; *link;)
        if (take_messages(programs, *link))
            link = &(*link)->next;
        else
            remove_peer(programs, link);
}

void pairing_close(struct programs *programs)
{
    while (programs->peers)
        remove_peer(programs, &programs->peers);
    wire_close(&programs->listener);
    wire_close(&programs->initial);
    free(programs->declared.bytes);
}
