/* speed.h - collects the times of a worker's steps for its reports; see core/pace/pace.h. */
#ifndef RUNTIME_SPEED_H
#define RUNTIME_SPEED_H

#include "core/pace/pace.h"

struct onward;

/* Only speed.c uses the fields. */
struct speed {
    struct pace_sample sample;
    int64_t step_end_ns;
    bool is_warm; /* the running step is not the first one of its deal */
    bool has_summed;
};

/* Returns whether the program allows subtasks to be moved. */
bool speed_allows_deals(const struct onward *ow);
/* Call this when a step is complete. */
void speed_note_step(struct onward *ow, int64_t now_ns);
/* Returns the steps since the last call. */
struct pace_sample speed_take_sample(struct onward *ow);
/* Drops the steps so far and the next one, because this worker's subtasks change. */
void speed_begin_deal(struct onward *ow, uint32_t deal);

#endif
