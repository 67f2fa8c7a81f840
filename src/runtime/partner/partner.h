/* partner.h - copies this worker's shard to the node-local directory of other hosts, while
 * training goes on.
 *
 * Each member listens on a TCP port, and publishes its address and a random token in its seat. One
 * thread receives copies, and another sends this worker's local copy straight from its file. Both
 * handle one copy at a time, at low priority, without MPI or HDF5. A worker with several shards has
 * several such pairs of threads, the *lanes*, because one connection does not fill a fast link.
 *
 * The token keeps out processes of other tasks. It also identifies the right receiver when several
 * hosts share a private address. */
#ifndef RUNTIME_PARTNER_H
#define RUNTIME_PARTNER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/interfaces.h"
#include "base/job_step.h"
#include "store/checkpoint/copy.h"

enum { PARTNER_MAX_ADDRESSES = INTERFACES_MAX, PARTNER_MAX_RECEIVERS = 8 };
enum { PARTNER_MAX_SHARDS = JOB_STEP_MAX_MEMBER_RANKS };

/* Where a member receives copies. A `count` of 0 means that it receives none. */
struct partner_address {
    uint64_t token;
    uint32_t hosts[PARTNER_MAX_ADDRESSES]; /* IPv4, in network order, the best first */
    uint16_t port, count;
};

struct partner;

/* Starts listening for copies of this incarnation. The strings of `place` are copied. */
int partner_start(const struct saved_place *place, int64_t incarnation, struct partner **partner,
                  struct error *error);
/* Stops sending and receiving copies, without waiting for the threads. This function and the next
 * two accept NULL. */
void partner_end(struct partner *partner);
/* Calls partner_end, waits up to two seconds for the threads, and frees the handle. If a thread is
 * still blocked, the handle stays until the process exits. */
void partner_stop(struct partner *partner);
/* Accepts copies up to this epoch. Call this when the epoch is announced, since other members may
 * enter it first. */
void partner_see_epoch(struct partner *partner, int64_t epoch);
void partner_own_address(const struct partner *partner, struct partner_address *address);

/* From now on partner_send sends these shards of a set, and the receiver has lanes for as many. */
void partner_name_shards(struct partner *partner, const uint32_t *shards, uint32_t count);

/* The copies that may be queued ahead of this one at the receiver, which determine the sender's
 * timeout, and where they go. */
struct partner_turn {
    uint32_t count;
    uint64_t bytes;   /* the size of the largest copy */
    bool is_for_disk; /* see store/copies/local_disk.h */
};

enum partner_state { PARTNER_IDLE, PARTNER_SENDS, PARTNER_FAILED };

/* Starts sending a copy to each of `to` in turn, and cancels any transfer in progress. drop_below
 * is the newest step of this epoch whose copies have all arrived, or -1. A receiver keeps that step
 * and removes the shard's other old copies. Unless drop_below is -1, earlier epochs go too. */
void partner_send(struct partner *partner, const struct partner_address *to, uint32_t to_count,
                  const struct copy_id *id, int64_t drop_below, struct partner_turn turn);
/* Returns the state of the last transfer; PARTNER_IDLE if it succeeded or there was none. `text`
 * (256 bytes) receives the reason for a failure. */
enum partner_state partner_look(struct partner *partner, char *text);
void partner_cancel(struct partner *partner);
/* These return how long the last finished transfer took, and the processor time that all threads
 * have used so far. Both return 0 for NULL. */
int64_t partner_transfer_ns(struct partner *partner);
int64_t partner_processor_ns(const struct partner *partner);

#endif
