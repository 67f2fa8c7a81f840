/* copies_room.h - keeps the copies that workers write themselves within the room of their hosts.
 *
 * This is the policy of core/storage.h for sharded arrays and for the block. The workers agree on a
 * plan before a lineup's first set, and again while the copies are large enough to matter. A lineup
 * never goes back to an earlier plan. A script writes its copies itself, so its member chooses the
 * plan (fixed_ranks/member/room.h). */
#ifndef RUNTIME_COPIES_ROOM_H
#define RUNTIME_COPIES_ROOM_H

#include "core/storage.h"
#include "runtime/member/handle.h"

/* Only the files copies*.c use the fields. */
struct copies_room {
    /* These three are the same for all workers. */
    enum storage_plan plan;
    enum storage_plan told_plan; /* the last one in the table that a warning has named */
    bool is_large;
    int64_t due_ns;                  /* when to plan again */
    int64_t planned_bytes;           /* of this worker's copy */
    int64_t own_bytes, others_bytes; /* of one set of this host, and of those that it receives */
    int64_t peak_bytes;              /* of the program's memory on this host */
    struct error failure;            /* a copy of this plan has found no space */
};

/* Call this when a lineup opens. */
void copies_room_opened(struct onward *ow);
bool copies_room_wants_plan(const struct onward *ow);
/* Collective. Chooses the plan, and makes room for the next set. Returns false after a loss. */
bool copies_room_plan(struct onward *ow);
/* Moves this host's copies to its disk if the parts of a new lineup need their memory. */
void copies_room_yield(struct onward *ow, const struct seats *seats, uint32_t size);
/* Returns where this host has room for one more copy of its workers' parts, beside the sets. */
enum storage_tier copies_room_find_extra(const struct onward *ow);
/* Returns the memory of this host that neither the program nor the sets need. May be negative. */
int64_t copies_room_free_memory(const struct onward *ow);

#endif
