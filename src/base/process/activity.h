/* activity.h - tells whether any process below a given one is working. */
#ifndef BASE_PROCESS_ACTIVITY_H
#define BASE_PROCESS_ACTIVITY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum activity {
    ACTIVITY_NONE,
    ACTIVITY_COMPUTES,  /* A process used 5 % of a core. One that waits by spinning does, too. */
    ACTIVITY_MOVES_DATA /* A process read or wrote 64 KiB a second. */
};

struct activity_meter {
    struct activity_sample *samples; /* one for each process at the last look */
    int count;
    double looked_s;
};

/* Returns the most that one descendant of `root` has done since the last look with this meter,
 * which begins zeroed. The first look gives ACTIVITY_NONE. The helpers of onward and MPI do not
 * count. */
enum activity activity_look(struct activity_meter *meter, pid_t root);
void activity_clear(struct activity_meter *meter);

struct activity_flow {
    double bytes, looked_s;
};

/* Returns whether a thread of this process has moved data since the last look with `flow`, which
 * begins zeroed. The first look gives false. */
bool activity_thread_moves_data(struct activity_flow *flow, pid_t thread);

#endif
