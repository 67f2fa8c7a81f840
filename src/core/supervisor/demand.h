/* demand.h - decides what a growing task asks of the batch system.
 *
 * Each job after the first has one node, so any node can leave without the others. The nodes of all
 * running and pending jobs together never exceed the user's maximum. */
#ifndef CORE_DEMAND_H
#define CORE_DEMAND_H

#include <stdbool.h>
#include <stdint.h>

enum { DEMAND_MAX_JOBS = 128, DEMAND_MAX_PENDING = 16 };

struct node_range {
    uint32_t least, most; /* 0: the task does not grow */
};

struct demand_job {
    uint64_t id;
    uint32_t nodes; /* of a pending job: the most that it may get */
    bool is_pending;
    double start_s, end_s; /* of a running job; end_s is 0 without a time limit */
};

/* The task's jobs, as the batch system lists them. */
struct demand_queue {
    uint32_t count;
    struct demand_job jobs[DEMAND_MAX_JOBS];
};

struct demand {
    uint32_t submits; /* so many jobs of one node */
    uint64_t cancels; /* this pending job, or 0 */
    bool makes_room;  /* One node of a job that ends soon should go back early. */
};

/* Whether the job's successors should be sought by now. */
bool demand_ends_soon(const struct demand_job *job, double now_s);

struct demand demand_plan(const struct demand_queue *queue, struct node_range range, double now_s);

#endif
