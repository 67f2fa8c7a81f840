/* spawn.h - members that the controller spawns. */
#ifndef RUNTIME_SPAWN_H
#define RUNTIME_SPAWN_H

#include <stdbool.h>
#include <stdint.h>

struct onward;

/* spawn.c alone knows the fields. */
struct spawns {
    uint32_t wanted;         /* spawns that are put off until the epoch's event is logged */
    int64_t after_ns;        /* when the wanted spawns start even without that event */
    int64_t earliest_ns;     /* no spawn starts before this time */
    uint32_t failures;       /* consecutive spawns that MPI refused, or whose join failed */
    bool lacks_slots;        /* the newest spawn found no slot, and the event log says so */
    uint32_t newcomer_count; /* spawned processes whose outcome the core does not know yet */
    int64_t deadline_ns;     /* when the wait for the newcomers ends */
};

/* Orders `count` newcomers. The core gets the result later, or at once during a change. */
void control_order_spawn(struct onward *ow, uint32_t count);
/* Delays the next spawn where the end of a spawned member could disturb it. */
void control_note_spawned_loss(struct onward *ow);
/* Counts a spawn that MPI has refused, or whose join is over. */
void control_count_spawn(struct onward *ow, bool has_joined);
/* Starts the ordered newcomers, polls them, and tells the core the result once it is known. */
void control_look_at_newcomers(struct onward *ow);
/* Returns whether any newcomer is ordered or starting. */
bool control_awaits_newcomers(const struct onward *ow);
/* Returns, during a change, whether newcomers that the core expects can join now. */
bool control_offers_newcomers(struct onward *ow);
/* Returns whether the newest spawn found no free slot. That failure is already in the event log. */
bool control_lacks_slots(const struct onward *ow);
/* Makes a new controller stop spawning for good if its predecessor never returned from a spawn. */
void control_inherit_spawn(struct onward *ow);
/* Returns whether new members need a relaunch, because spawning is disabled or several spawns have
 * failed in a row. */
bool control_is_barred(const struct onward *ow);

#endif
