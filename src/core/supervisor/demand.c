/* demand.c - see demand.h. */
#include "core/supervisor/demand.h"

#include <stddef.h>

static const double lead_s = 900;

static uint32_t smaller(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

bool demand_ends_soon(const struct demand_job *job, double now_s)
{
    double left_s = job->end_s - now_s;
    return !job->is_pending && job->end_s > 0 && left_s < lead_s &&
           left_s < (job->end_s - job->start_s) * 2 / 3;
}

/* A task at its maximum has no room for the next job. So it exchanges one node at a time, until
 * its minimum will outlast the time limit. A requeued job may ask for more than is missing. */
struct demand demand_plan(const struct demand_queue *queue, struct node_range range, double now_s)
{
    struct demand demand = {.submits = 0};
    const struct demand_job *largest = NULL;
    uint32_t held = 0, asked = 0, lasting = 0;
    for (const struct demand_job *job = queue->jobs; job < queue->jobs + queue->count; job++) {
        *(job->is_pending ? &asked : &held) += job->nodes;
        lasting += job->is_pending || demand_ends_soon(job, now_s) ? 0 : job->nodes;
        if (job->is_pending && (!largest || job->nodes >= largest->nodes))
            largest = job;
    }
    if (largest && (held + asked > range.most || largest->nodes > 1))
        demand.cancels = largest->id;
    else if (held + asked < range.most && asked < DEMAND_MAX_PENDING)
        demand.submits =
            smaller(range.most - held - asked,
                    smaller(DEMAND_MAX_PENDING - asked, DEMAND_MAX_JOBS - queue->count));
    demand.makes_room =
        held > range.most || (held == range.most && held > range.least && lasting < range.least);
    return demand;
}
