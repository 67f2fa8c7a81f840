/* partner_wire.h - the protocol and the state that sender and receiver share; see partner.h. */
#ifndef RUNTIME_PARTNER_WIRE_H
#define RUNTIME_PARTNER_WIRE_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/background.h"
#include "runtime/partner/partner.h"

#define PARTNER_MAGIC "onwardP"
#define PARTNER_MAX_BYTES ((uint64_t)1 << 50)

enum { PARTNER_NO = 'n', PARTNER_YES = 'y', PARTNER_LIMIT_S = 60, PARTNER_WINDOW_BYTES = 1 << 18 };

/* Timeouts assume this lowest rate for receiving and verifying a copy. It allows for all workers of
 * a host sharing one slow link. */
enum { PARTNER_BYTES_PER_S = 128 << 10 };

/* A sender transmits this head and then the file. The receiver answers each with PARTNER_YES or
 * PARTNER_NO. */
struct partner_head {
    char magic[8];
    uint64_t token, bytes;
    struct copy_id id;
    int64_t drop_below;
    uint64_t is_for_disk; /* 1: the receiver keeps the copy on its local disk */
};

struct partner_shards {
    uint32_t list[PARTNER_MAX_SHARDS], count;
};

struct partner_order {
    struct partner_shards shards;
    struct partner_address to[PARTNER_MAX_RECEIVERS];
    uint32_t to_count;
    struct copy_id id;
    int64_t drop_below;
    struct partner_turn turn;
    uint64_t number;
};

struct partner_lane {
    struct partner *partner;
    pthread_t receiver;
    int send_fd, receive_fd; /* the connections, or -1; the partner's mutex guards them */
    struct partner_route {
        uint64_t token;
        int index;                   /* of the address that this receiver has answered at */
        double until_s;              /* Then the better addresses are tried again. */
    } routes[PARTNER_MAX_RECEIVERS]; /* the sender's alone */
};

struct partner {
    struct saved_place place;
    char *directory, *task; /* own the strings of `place` */
    int64_t incarnation;
    atomic_int_fast64_t newest_epoch; /* set by partner_see_epoch */
    struct partner_address address;
    int listen_fd;
    pthread_mutex_t placing; /* held while a received copy is renamed */
    atomic_bool ended;
    pthread_t sender; /* Helper threads serve the further lanes. */
    _Atomic int64_t helpers_ns;
    struct partner_lane lanes[BACKGROUND_MOST_THREADS];
    uint32_t receiver_count;
    struct partner_shards shards; /* count 0: only the shard of partner_send */

    pthread_mutex_t mutex; /* guards the fields below */
    pthread_cond_t changed;
    bool has_order, sends, has_failed;
    struct partner_order order; /* the newest order, which cancels older ones */
    int64_t transfer_ns;
    char text[256];
};

/* The main functions of the threads. */
void *partner_receive(void *lane);
void *partner_deliver(void *partner);

/* An incoming connection, whose bytes are untrusted. */
struct partner_caller {
    int fd;
    int64_t until_ns; /* The head must be whole by then. */
    size_t head_bytes;
    struct partner_head head;
};

/* Takes what has arrived of the head, without waiting. Once the head is whole, answers it and takes
 * the copy. Returns false if the head is still to come. */
bool partner_serve(struct partner *partner, struct partner_caller *caller);

/* Returns whether a head has this process's token and describes a valid copy of this
 * incarnation. */
bool partner_head_fits(const struct partner *partner, const struct partner_head *head);
/* Sends all bytes, or returns false. */
bool partner_write(int fd, const void *bytes, size_t size);
/* Sets the socket's send and receive timeouts. */
void partner_limit(int fd, int64_t limit_s);
/* Returns the time allowed for a transfer after its head is accepted. */
int64_t partner_copy_limit_s(uint64_t bytes);
/* Returns how long a sender waits for the receiver to accept its head. */
int64_t partner_turn_limit_s(const struct partner_turn *turn);

#endif
