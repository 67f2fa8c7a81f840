/* sums.h - the sums of a step: the calls onward_sum_*, and whether the step may count. */
#ifndef RUNTIME_SUMS_H
#define RUNTIME_SUMS_H

#include <stdbool.h>

#include "messages.h"

enum { REFUSED_BYTES = 192 };

struct sum; /* sum_exchange.h */

/* The sums of the current step or final work. Only sums.c uses the fields. */
struct sums {
    struct sum *sum;
    uint32_t ended;              /* sums that gave their total */
    bool is_refused;             /* onward_sum_begin failed, and no sum was begun since */
    char refused[REFUSED_BYTES]; /* why the first call of the open sum failed; "": none did */
    struct wait_point wait;      /* the newest place where this worker waited for the others */
    int64_t wait_told_ns;
};

bool sums_create(struct onward *ow); /* false: memory is short */
void sums_release(struct onward *ow);
/* Abandons the open sum because the lineup changes. */
void sums_cancel(struct onward *ow);

/* Call this when an epoch opens. Checks whether this host has more workers than cores. */
void sums_opened(struct onward *ow);
/* Call this when a step or the final work begins. */
void sums_start(struct onward *ow);
/* Call this after the program's part of a step or the final work. Returns false if a sum was left
 * unfinished although no member was lost. The task then ends on all members with the reason. */
bool sums_are_whole(struct onward *ow);
/* Returns whether all workers have finished a step that no loss cut short. A completed sum proves
 * that. Without a sum, this worker waits for the others, provided that the state allows repeating
 * the step. */
bool sums_meet(struct onward *ow);
/* Tells the controller once a second that this worker waits after the last step. */
void sums_tell_end(struct onward *ow);

#endif
