/* roster.h - all registered members, in the order of registration.
 *
 * Member IDs only grow, so the order of registration is the order of IDs: a member is found by
 * bisection, and an ID that was used once can never be used again. A lost member leaves. */
#ifndef CORE_ROSTER_H
#define CORE_ROSTER_H

#include "core/controller.h"

/* A member's public record (`shown`), with the controller's private flags (0 or 1). */
struct roster_member {
    struct core_member shown;
    uint8_t is_worker;     /* registered as a worker: stays one when it takes over control */
    uint8_t is_forsaken;   /* is vacant, and will get no program */
    uint8_t is_leaving;    /* its drain is deferred */
    uint8_t passed_over;   /* usable, but has no role in the last epoch given out */
    uint8_t waited;        /* was passed over in an epoch that opened */
    uint8_t at_end;        /* worker of this epoch that completed step_count */
    uint8_t shard_written; /* has written its shard of the checkpoint in flight */
    uint8_t final_done;    /* its final work in this epoch is done */
};

struct roster {
    struct roster_member **members; /* sorted by ID */
    uint32_t count, capacity;
    uint32_t next_id; /* the lowest ID that may still be registered */
};

void roster_start(struct roster *roster);
void roster_clear(struct roster *roster);

/* Appends a member. Returns it, zeroed but for its ID, rank, state and step; NULL when the ID was
 * used already, the roster is full, or memory is short. */
struct roster_member *roster_add(struct roster *roster, uint32_t id);

/* Returns false if no member has this ID. */
bool roster_remove(struct roster *roster, uint32_t id);

/* Returns NULL if no member has this ID. O(log count). */
struct roster_member *roster_find(const struct roster *roster, uint32_t id);

/* Whether the member may be a worker of the next epoch. */
bool roster_is_usable(const struct roster_member *member);
uint32_t roster_usable_count(const struct roster *roster);
/* Whether the member becomes usable once it has a program. */
bool roster_is_vacant(const struct roster_member *member);
uint32_t roster_vacant_count(const struct roster *roster);

#endif
