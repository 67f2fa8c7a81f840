/* pairing.c - the keeper's connections to programs and relays.
 *
 * The keeper gives each pair a socket of its own, and takes no part in their steps. A program gets
 * its next relay without being asked, and finds it when it misses the old one. So the new relay
 * takes a role at once, and the launcher notices a program that hangs. */
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/clock.h"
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
    if (programs->declared.bytes && relay->start > 0)
        tell(relay, (struct wire_head){.kind = WIRE_DECLARATION}, &programs->declared,
             &programs->initial, 1);
}

/* Rank 0 is the controller, which has no program. */
static bool is_vacant(const struct programs *programs, const struct peer *relay)
{
    return relay->rank > 0 && relay->start == programs->start && !relay->slot;
}

static struct peer *find_vacant(const struct programs *programs)
{
    struct peer *peer = programs->peers;
    while (peer && !is_vacant(programs, peer))
        peer = peer->next;
    return peer;
}

static bool keep(struct declared *declared, const struct wire_message *message)
{
    *declared = (struct declared){malloc(message->size + 1), message->size};
    if (declared->bytes)
        memcpy(declared->bytes, message->bytes, message->size);
    return declared->bytes != NULL;
}

static void take_ready(struct programs *programs, struct peer *peer, struct slot *slot)
{
    struct wire_message *message = &programs->message;
    bool has_given_up = message->head.b != 0;
    if (has_given_up && (!slot->is_initial || !programs_are_first(programs))) {
        tell_word(peer, WIRE_REFUSED, 0, 0);
        return;
    }
    if (message->fds[1] < 0 || !keep(&slot->declared, message)) {
        slot_kill(slot);
        return;
    }
    slot->state = SLOT_READY;
    slot->since_s = clock_now_s();
    slot->python = peer->pid;
    slot->has_given_up = has_given_up;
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
    if (!programs->needs_mpi)
        programs_warn(programs, "the program has to be an MPI process: %.200s", reason);
    programs->needs_mpi = true;
}

static void take_from_program(struct programs *programs, struct peer *peer)
{
    const struct wire_message *message = &programs->message;
    struct slot *slot = programs->slots;
    while (slot && !(slot->state == SLOT_STARTING && slot->number == message->head.a))
        slot = slot->next;
    if (message->head.kind == WIRE_NEEDS_MPI)
        take_need(programs, message->bytes);
    else if (message->head.code != WIRE_VERSION)
        take_need(programs, "its module onward is of another release");
    else if (slot && !peer->slot)
        take_ready(programs, peer, slot);
    else
        shutdown(peer->fd, SHUT_RDWR);
}

/* Only the relays of the first mpirun can open the task for a program that has given up. */
static void note_start(struct programs *programs, int64_t start)
{
    programs->start = start;
    if (start == 1)
        return;
    programs->failed_status = -1;
    for (const struct slot *slot = programs->slots; slot; slot = slot->next)
        if (slot->state == SLOT_READY && slot->has_given_up)
            slot_kill(slot);
}

/* A new mpirun gets a program for each relay, even where a lost program gets no successor. */
static void take_hello(struct programs *programs, struct peer *relay)
{
    const struct wire_head *head = &programs->message.head;
    uint32_t count = 0;
    if (head->code != WIRE_VERSION || head->a < 1 || relay->slot) {
        shutdown(relay->fd, SHUT_RDWR);
        return;
    }
    relay->start = head->a;
    relay->rank = head->b;
    relay->incarnation = head->c;
    if (relay->start > programs->start)
        note_start(programs, relay->start);
    for (const struct peer *each = programs->peers; each; each = each->next)
        count += each->start == programs->start && each->rank > 0;
    if (relay->start == programs->start && relay->start > 1)
        programs_fill(programs, count);
    tell_declaration(programs, relay);
    tell_word(relay, WIRE_WELCOME, 0, 0);
}

static void take_from_relay(struct programs *programs, struct peer *relay)
{
    const struct wire_message *message = &programs->message;
    struct slot *slot = relay->slot;
    if (message->head.kind == WIRE_WANT)
        relay->wants = true;
    if (message->head.kind == WIRE_OVER)
        relay->wants = false;
    if (!slot || slot->state != SLOT_READY)
        return;
    if (message->head.kind == WIRE_PROVEN)
        slot->is_proven = true;
    if (message->head.kind == WIRE_OVER)
        slot->state = SLOT_OVER;
    if (message->head.kind == WIRE_DROP && message->size > 0)
        programs_warn(programs, "process %d was killed: %.300s", slot->python, message->bytes);
    if (message->head.kind == WIRE_DROP)
        slot_kill(slot);
}

/* Returns false if the peer is gone. */
static bool take_messages(struct programs *programs, struct peer *peer)
{
    enum wire_result result;
    while ((result = wire_receive(peer->fd, &programs->message)) == WIRE_RECEIVED) {
        int kind = programs->message.head.kind;
        if (peer->start > 0)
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
    if (peer->slot && peer->slot->relay == peer)
        peer->slot->relay = NULL;
    else if (peer->slot)
        peer->slot->link = NULL;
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

static void pair(struct peer *relay, struct slot *slot)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return; /* The next turn tries again. */
    struct wire_head head = {.kind = WIRE_PROGRAM, .a = slot->python};
    tell(relay, head, &slot->declared, (int[]){ends[0], slot->exchange}, 2);
    tell(slot->link, (struct wire_head){.kind = WIRE_RELAY, .a = relay->incarnation}, NULL,
         &ends[1], 1);
    wire_close(&ends[0]);
    wire_close(&ends[1]);
    relay->slot = slot;
    relay->is_answered = true;
    relay->is_forsaken = false;
    slot->relay = relay;
    slot->rank = relay->rank;
}

/* A trainer's script takes the first program for its main process, before any has a rank. */
static int64_t wanted_rank(const struct slot *slot)
{
    return slot->rank == 0 && slot->number == 1 ? 1 : slot->rank;
}

/* Returns whether the relay that has this program's former rank is still without a program. */
static bool is_promised(const struct programs *programs, const struct slot *slot)
{
    for (const struct peer *peer = programs->peers; peer; peer = peer->next)
        if (is_vacant(programs, peer) && peer->rank == wanted_rank(slot))
            return true;
    return false;
}

/* A program keeps its rank where it can, since the code behind its loop may be meant for rank 0. */
static void serve(struct programs *programs, struct peer *relay)
{
    struct slot *chosen = NULL;
    bool is_coming = false;
    for (struct slot *slot = programs->slots; slot; slot = slot->next) {
        bool is_own = wanted_rank(slot) == relay->rank;
        if (slot->state != SLOT_READY || !slot->link || (!is_own && is_promised(programs, slot)))
            continue;
        if (slot->relay)
            is_coming |= slot->relay->start < relay->start;
        else if (!chosen || is_own)
            chosen = slot;
    }
    if (chosen) {
        pair(relay, chosen);
    } else if (!is_coming && !relay->is_answered) {
        relay->is_answered = true;
        tell_word(relay, WIRE_NONE, 0, 0);
    }
}

/* Tells the vacant relays for which no program is on its way, so that the task does not wait. */
static void forsake_some(struct programs *programs)
{
    int coming = 0;
    for (const struct slot *slot = programs->slots; slot; slot = slot->next)
        coming += slot_is_in_use(slot) && !(slot->relay && slot->relay->start == programs->start);
    for (struct peer *peer = programs->peers; peer; peer = peer->next) {
        if (!peer->wants || !is_vacant(programs, peer) || peer->is_forsaken || coming-- > 0)
            continue;
        peer->is_forsaken = true;
        tell_word(peer, WIRE_FORSAKEN, 0, 0);
    }
}

void pairing_turn(struct programs *programs)
{
    accept_peers(programs);
    for (struct peer **link = &programs->peers; *link;)
        if (take_messages(programs, *link))
            link = &(*link)->next;
        else
            remove_peer(programs, link);
    for (struct peer *peer = programs->peers; peer; peer = peer->next)
        if (peer->wants && peer->start > 0 && !peer->slot)
            serve(programs, peer);
    if (!programs->needs_mpi)
        forsake_some(programs);
    const struct peer *vacant = programs->failed_status >= 0 ? find_vacant(programs) : NULL;
    if (vacant) {
        tell_word(vacant, WIRE_ENDED, programs->failed_status, 0);
        programs->failed_status = -1;
    }
}

void pairing_end(struct programs *programs, struct slot *slot, int status)
{
    if (slot->relay) {
        tell_word(slot->relay, WIRE_ENDED, status, 1);
        slot->relay->slot = NULL;
    }
    if (slot->link)
        slot->link->slot = NULL;
    if (slot->rank == 0 && slot->state != SLOT_SURPLUS && !programs->needs_mpi &&
        (programs_are_first(programs) ? slot->is_initial : !programs->declared.bytes))
        programs->failed_status = status;
    slot->relay = slot->link = NULL;
    wire_close(&slot->exchange);
    free(slot->declared.bytes);
    slot->declared.bytes = NULL;
}

void pairing_close(struct programs *programs)
{
    while (programs->peers)
        remove_peer(programs, &programs->peers);
    wire_close(&programs->listener);
    wire_close(&programs->initial);
    free(programs->declared.bytes);
}
