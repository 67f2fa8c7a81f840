/* deadlock.h - finds workers that wait for each other in different calls.
 *
 * An exchange is a sum, a roll call, or the barrier of a step without a sum. A worker that waits
 * reports its point every second. Different points alone prove nothing: while a slow link holds one
 * worker in a sum, the others reach the next. So each worker counts its exchanges, and only
 * different points with the same count are a mistake of the program. */
#ifndef CORE_DEADLOCK_H
#define CORE_DEADLOCK_H

#include <stdbool.h>
#include <stdint.h>

enum wait_place {
    WAIT_SUM = 1,  /* in onward_sum_end */
    WAIT_STEP_END, /* in onward_next, after a step without a sum */
    WAIT_ROLL,     /* in a roll call; the point has no step, since the workers' steps may differ */
    WAIT_END       /* in onward_next, with every step done */
};

struct wait_point {
    int64_t step;
    uint64_t length;     /* number of elements in the sum */
    uint64_t exchanges;  /* those that the worker has ended in this lineup; see deadlock_count */
    uint32_t place, sum; /* enum wait_place; number of earlier sums in this step */
    uint32_t type;       /* element type of the sum */
    uint32_t is_final;   /* the final work has begun */
};

/* Returns a worker's count after it has ended an exchange at `place`. A lineup begins with 0. */
uint64_t deadlock_count(uint64_t exchanges, enum wait_place place);
/* Returns a number that is equal for workers in the same call. */
uint64_t deadlock_number(const struct wait_point *point);

struct deadlock_finding {
    uint32_t ranks[2]; /* the worker that is behind, and the one that is ahead */
    struct wait_point points[2];
};

/* Holds the reports of one lineup. The caller frees it. NULL: out of memory. */
struct deadlock *deadlock_create(uint32_t worker_count);
/* Takes a report. Returns true, and fills *finding, if the workers can never go on. */
bool deadlock_take(struct deadlock *deadlock, uint32_t rank, const struct wait_point *point,
                   struct deadlock_finding *finding);

#endif
