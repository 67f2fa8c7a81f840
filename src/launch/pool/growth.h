/* growth.h - --grow: keeps the task's jobs as core/supervisor/demand.h wants them. */
#ifndef LAUNCH_GROWTH_H
#define LAUNCH_GROWTH_H

#include "base/process/child.h"
#include "launch/task/task.h"

struct growth {
    struct task *task;
    struct child clerk; /* talks to the batch system, and answers through its socket */
    struct demand_queue queue;
    double round_s, asked_s; /* when the next round is due, and when the last one began */
    double debt;             /* submissions that no node has made up for yet */
    uint32_t working;        /* hosts at the last look */
    bool is_enrolled, has_warned;
    bool is_job_ending; /* The hosts of the first job leave all at once. */
};

/* Call this in each turn. It never blocks. */
void growth_look(struct growth *growth);

/* Waits for a submission that is under way, so that its job is known to the batch system. */
void growth_close(struct growth *growth);

#endif
