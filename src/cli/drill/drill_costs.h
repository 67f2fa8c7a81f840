/* drill_costs.h - matches each fault of a drill with the epoch that recovers from it ("answers"
 * it), and sums up the costs. */
#ifndef LAUNCH_DRILL_COSTS_H
#define LAUNCH_DRILL_COSTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "store/rundir/rundir.h"

enum { DRILL_MAX_OPEN = 1024, DRILL_CAUSE_BYTES = 256 };

/* A fault that no epoch has answered yet. */
struct drill_open {
    int64_t number; /* of the fault, from 1 */
    int64_t incarnation;
    uint32_t member; /* 0: a whole host */
    char host[RUNDIR_HOST_BYTES];
    bool is_noticed;                            /* the log has its loss, or a relaunch */
    int64_t noticed_incarnation, noticed_epoch; /* the answering epoch is newer than this */
};

struct drill_costs {
    uint32_t open_count;
    struct drill_open open[DRILL_MAX_OPEN];
    int64_t given_up;   /* faults that were too many to keep */
    bool is_relaunched; /* the first epoch after a relaunch is still to come */
    int64_t epochs, relaunches;
    int64_t steps_lost; /* -1: unknown, as in a gang; the same in struct drill_cost */
    bool is_least;      /* more steps may have been lost; likewise */
    double stall_s, longest_stall_s;
};

/* The cost of one epoch change, and the faults that it answers. */
struct drill_cost {
    int64_t epoch, workers, step, steps_lost;
    bool is_least;
    double stall_s;
    char cause[DRILL_CAUSE_BYTES];
    uint32_t fault_count;
    int64_t faults[DRILL_MAX_OPEN]; /* empty if the drill did not cause the relaunch */
};

/* Records a fault. Member 0 means the whole host. */
void drill_costs_add(struct drill_costs *costs, int64_t number, int64_t incarnation,
                     uint32_t member, const char *host);
/* Takes the next event of the log. Returns true and fills *cost for an epoch that answers faults or
 * follows a relaunch. */
bool drill_costs_event(struct drill_costs *costs, const json_t *event, struct drill_cost *cost);
/* How many faults no epoch has answered. */
int64_t drill_costs_unanswered(const struct drill_costs *costs);

#endif
