/* rehearsal.h - tracks which faults of --inject have happened. Members record each fault in the run
 * directory under its index in the list (the runtime's fault.c). */
#ifndef LAUNCH_REHEARSAL_H
#define LAUNCH_REHEARSAL_H

#include <stdbool.h>

#include "store/rundir/rundir.h"

/* Returns true if the fault happened in any incarnation from first to last. */
bool rehearsal_has_happened(const struct rundir *rundir, int64_t first, int64_t last,
                            uint32_t fault);

/* Exports the faults that have happened in ONWARD_INJECTED, so that the next incarnation skips
 * them. Turns injection off if no fault is left or is_known is false. Pass false if the run
 * directory was unwritable, because records may then be missing. */
void rehearsal_hand_on(const struct rundir *rundir, int64_t first, int64_t last, bool is_known);

#endif
