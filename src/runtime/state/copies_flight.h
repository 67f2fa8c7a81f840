/* copies_flight.h - copies of this worker's shard on their way to members of other hosts, its
 * partners; see copies.h. */
#ifndef RUNTIME_COPIES_FLIGHT_H
#define RUNTIME_COPIES_FLIGHT_H

#include "core/storage.h"
#include "runtime/partner/partner.h"
#include "store/checkpoint/copy.h"
#include "store/rundir/rundir.h"

struct onward;

/* A flight is the transfer of one set to the partners. Only the files copies*.c use the fields. */
struct flight {
    struct partner *partner; /* NULL: not listening */
    bool has_partner;        /* another host exists, and this worker can send */
    /* Another host exists, but this worker cannot send, so no complete set arrives. */
    bool lacks_partner;
    struct partner_address to[PARTNER_MAX_RECEIVERS];
    uint32_t to_count;
    uint32_t turn;     /* number of other workers that send to the same partner */
    int64_t step;      /* the step being sent to the partners; -1: none */
    int64_t sent_step; /* the step that all partners have; -1: none */
    bool has_failed;   /* this worker's transfer failed */
    uint32_t failures; /* consecutive sets that did not arrive in full */
    bool is_for_disk;  /* the partners keep the copies on their local disks */
};

/* Starts receiving copies from other hosts, unless already started. The address goes into this
 * member's seat. */
void flight_listen(struct onward *ow, struct partner_address *address);

/* Returns the endpoint that receives and sends copies, or NULL if there is none. */
struct partner *flight_partner(const struct onward *ow);

/* Cancels any transfer and chooses the partners. Call this when an epoch opens. */
void flight_opened(struct onward *ow);
/* Says where the partners keep later copies. After STORAGE_NOWHERE flights are needless. */
void flight_direct(struct onward *ow, enum storage_tier tier);
/* Sends a newly written copy, unless the previous one is still in transit. most_bytes is the size
 * of the largest part of any worker. */
void flight_begin(struct onward *ow, const struct copy_id *id, uint64_t most_bytes);
/* Whether no other host takes copies. The answer is the same for all workers. */
bool flight_is_needless(const struct flight *flight);
/* Whether this worker's copy is still on its way. A failure goes to the event log. */
bool flight_is_under_way(struct onward *ow);
/* Describes the running transfer of `bytes` to the partner. Returns zeros if there is none. */
struct run_flight flight_status(const struct onward *ow, uint64_t bytes);

#endif
