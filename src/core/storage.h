/* storage.h - where the hosts keep the copies of a task's state, given their room.
 *
 *     plan              own copies        copies of other hosts
 *     ALL_LOCAL         local directory   local directory
 *     OTHERS_ON_DISK    local directory   local disk
 *     ALL_ON_DISK       local disk        local disk
 *     OWN_ONLY          local directory   none
 *     CHECKPOINTS_ONLY  none              none
 *
 * A task takes the first plan that fits all of its hosts. */
#ifndef CORE_STORAGE_H
#define CORE_STORAGE_H

#include <stdbool.h>
#include <stdint.h>

enum storage_plan {
    STORAGE_ALL_LOCAL,
    STORAGE_OTHERS_ON_DISK,
    STORAGE_ALL_ON_DISK,
    STORAGE_OWN_ONLY,
    STORAGE_CHECKPOINTS_ONLY,
    STORAGE_PLAN_COUNT
};

enum storage_tier { STORAGE_LOCAL, STORAGE_DISK, STORAGE_NOWHERE, STORAGE_TIER_COUNT };

/* Copies up to this size fit into the reserve, however much memory the program needs. */
enum { STORAGE_SMALL_BYTES = 16 << 20 };

enum storage_tier storage_own_tier(enum storage_plan plan);
enum storage_tier storage_others_tier(enum storage_plan plan);

/* The sizes of one host. Its room includes what its copies take already. */
struct storage_host {
    int64_t own_bytes, others_bytes; /* all copies that it has to hold at one time */
    int64_t room_bytes[STORAGE_NOWHERE];
    int64_t held_bytes[STORAGE_NOWHERE]; /* what its copies take already */
};

int64_t storage_needed_bytes(const struct storage_host *host, enum storage_plan plan,
                             enum storage_tier tier);
/* Returns the room that a plan leaves in a tier, which is negative if the copies do not fit. */
int64_t storage_left_bytes(const struct storage_host *host, enum storage_plan plan,
                           enum storage_tier tier);
/* The same, but copies beyond the plan count too, as those of an earlier lineup. */
int64_t storage_spare_bytes(const struct storage_host *host, enum storage_plan plan,
                            enum storage_tier tier);
bool storage_fits(const struct storage_host *host, enum storage_plan plan);

/* Sets objections[plan] to `number` for each plan that the host cannot follow, and otherwise to 0.
 * has_failed says that an own copy of the present plan has found no space. */
void storage_object(const struct storage_host *host, enum storage_plan present, bool has_failed,
                    int64_t number, int64_t objections[STORAGE_PLAN_COUNT]);
/* Returns the first plan from the present one on to which no host objects. */
enum storage_plan storage_choose(enum storage_plan present,
                                 const int64_t objections[STORAGE_PLAN_COUNT]);

/* Returns the memory that is left alone for a program whose processes have needed peak_bytes. */
int64_t storage_reserve_bytes(int64_t peak_bytes);
/* Returns how much more memory copies may take, or by how much they have taken too much. The
 * program may come back to its peak at any time. */
int64_t storage_free_memory_bytes(int64_t available_bytes, int64_t used_bytes, int64_t peak_bytes);

#endif
