/* restore.h - chooses the step to resume from, and the source of its state.
 *
 * The source with the newest step wins. For equal steps, a member's memory comes first, then local
 * or partner copies, then a checkpoint. Sharded state is never taken from a member's memory, and
 * its copies count only if every shard has one. */
#ifndef CORE_RESTORE_H
#define CORE_RESTORE_H

#include "core/roster.h"

/* Committed checkpoints, steps ascending. */
struct restore_checkpoints {
    uint32_t count;
    int64_t steps[CONTROLLER_MAX_CHECKPOINTS];
};

/* Newest step, -1 for none. */
int64_t restore_newest(const struct restore_checkpoints *checkpoints);
/* Adds a step unless it is listed already. A full list drops its oldest step. */
void restore_add(struct restore_checkpoints *checkpoints, int64_t step);
/* Returns false when there is no such step. */
bool restore_remove(struct restore_checkpoints *checkpoints, int64_t step);

struct restore_choice {
    uint8_t source;  /* enum state_source */
    uint32_t member; /* the member that holds the whole state, or 0 */
    int64_t step;    /* 0 for SOURCE_FRESH */
};

/* Considers the members that reported since the change began. Returns 0, or -1 when memory is
 * short. */
int restore_choose(const struct roster *roster, const struct restore_checkpoints *checkpoints,
                   bool sharded, struct restore_choice *choice);

#endif
