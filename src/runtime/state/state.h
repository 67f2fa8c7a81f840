/* state.h - the program's protected arrays, and their copies in this process and on this host. */
#ifndef RUNTIME_STATE_H
#define RUNTIME_STATE_H

#include "runtime/state/copies.h"
#include "runtime/state/held.h"
#include "runtime/state/own_state.h"
#include "runtime/state/read_only.h"
#include "runtime/state/slots.h"
#include "runtime/state/snapshot_files.h"

struct array_part; /* shards.h */
struct refusal;    /* refusals.h */

struct protected_array {
    uint64_t bytes;
    unsigned flags;
    bool is_ours; /* onward_alloc made the array; its data is the current slot (slots.h) */
    /* The array's values before slots exist, or NULL. A task with sharded state keeps them for
     * good, for every replicated array. */
    void *initial;
    struct pages_file initial_file; /* holds `initial` for a relay */
    bool is_written;                /* onward_write has handed out the initial values */
    const void *pointer;   /* the program's pointer to an array of ONWARD_BY_POINTER, or NULL */
    void *arriving;        /* receive buffer of slots_keep_state; NULL: none */
    onward_layout *layout; /* of a sharded array; see shards.h */
    void *context;         /* passed to layout */
    struct array_part *held, *incoming; /* what this worker holds, and what a change lays out */
    struct array_part *aside;           /* see shards_set_aside */
};

/* Only files in this folder use this struct. Each nested struct is private to the module that
 * declares it. */
struct state {
    struct protected_array protected[ONWARD_MAX_ARRAYS];
    struct refusal *refusals; /* NULL: every array could be protected */
    struct slots slots;
    struct held held;
    struct unread unread;
    struct snapshot_files files; /* copies_files.h */
    struct copies copies;
    struct own_state own;
    struct read_only read_only;
    struct lineup_sizes avoided_sizes; /* see onward_prefer_sizes */
};
/* Returns the size of a replicated or read-only array, or 0 for another sharded one. */
uint64_t state_array_bytes(const struct onward *ow, uint32_t index);
/* Takes the present addresses of the arrays of ONWARD_BY_POINTER. */
void state_follow_pointers(struct onward *ow);
/* Frees the values that an array had before its slots existed. */
void state_free_initial(struct protected_array *array);
/* Returns the mappable file that contains `address` of an array, or a zeroed struct. */
struct pages_file state_find_file(const struct onward *ow, const void *address);
/* Adds up the sizes of the replicated arrays, and of the sharded arrays across all workers. */
void state_sizes(const struct onward *ow, uint64_t *replicated_bytes, uint64_t *sharded_bytes);
/* Returns this member's share of the host's available memory. It is divided among the host's
 * workers, because all copy their state at about the same time. */
uint64_t state_room(const struct onward *ow);

#endif
