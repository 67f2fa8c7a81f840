/* sums.h - the sums of a step: the calls onward_sum_*, and whether the step may count. */
#ifndef RUNTIME_SUMS_H
#define RUNTIME_SUMS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/pages.h"
#include "core/salvage.h"
#include "runtime/member/messages.h"

enum { REFUSED_BYTES = 192 };

struct sum; /* sum_exchange.h */

/* The sums of the current step or final work. Only sums.c uses the fields. */
struct sums {
    struct sum *sum;
    uint32_t ended;              /* sums that gave their total */
    bool is_refused;             /* the newest sum could not begin, or could not end */
    char refused[REFUSED_BYTES]; /* the first error of the current sum; "": none */
    struct wait_point wait;      /* the newest place where this worker waited for the others */
    uint64_t exchanges;          /* see struct wait_point */
    int64_t wait_told_ns;
    bool stands_by; /* this worker is a newcomer, for which nobody waits */
};

bool sums_create(struct onward *ow); /* false: memory is short */
void sums_release(struct onward *ow);
/* Makes the buffers of onward_sum_buffer mappable, and finds the file of one. See vacancy.h. */
void sums_make_mappable(struct onward *ow);
struct pages_file sums_find_file(const struct onward *ow, const void *address);
/* Abandons the open sum because the lineup changes. */
void sums_cancel(struct onward *ow);

/* Call this when an epoch opens. Checks whether this host has more workers than cores. */
void sums_opened(struct onward *ow);
/* Call this when a step or the final work begins. */
void sums_start(struct onward *ow);
/* Call this after the program's part of a step or the final work. Returns false if a sum was left
 * unfinished although no member was lost. The task then ends on all members with the reason. */
bool sums_are_whole(struct onward *ow);
/* Waits until all workers have finished the step. Returns false if a member is lost meanwhile. Does
 * not wait if the step had a sum, or if any array is ONWARD_ATOMIC or sharded; see sums.c. */
bool sums_meet(struct onward *ow);
/* These four serve roll calls. sums_confine lets only the given ranks of the team take part in
 * the sums of this epoch. The others call sums_stand_by once for each sum. */
void sums_confine(struct onward *ow, const int *ranks, uint32_t count, uint32_t index);
void sums_stand_by(struct onward *ow);
/* Gives each worker the bitwise OR of the bytes of all. Returns false after a loss. */
bool sums_collect(struct onward *ow, void *bytes, size_t size, bool is_newcomer);
/* Sends bytes from ranks[0] to the other ranks, which all call it. Returns false after a loss. */
bool sums_spread(struct onward *ow, const int *ranks, uint32_t count, void *bytes, size_t size);
/* These two serve deals. sums_deal has the lists of sum_confine, for the whole team.
 * sums_broadcast sends bytes from worker 0 within a sum, and returns an enum onward_error. */
void sums_deal(struct onward *ow, const int *ranks, const uint32_t *bounds, uint32_t index);
int sums_broadcast(struct onward *ow, void *bytes, size_t size);
/* onward_sum_begin. With `keeps` the vectors stay as they are, and sums_go_on has to follow. */
int sums_begin(struct onward *ow, enum onward_type type, size_t length, bool keeps);
/* These three serve pieces.h. sums_go_on is sum_go_on for the subtasks of ow->role. */
struct salvage_holding sums_holding(const struct onward *ow);
bool sums_lack_subtasks(const struct onward *ow);
void sums_go_on(struct onward *ow, const struct salvage_piece *pieces, uint32_t count);
/* As sums_start, for a sum that is numbered by its round. */
void sums_start_round(struct onward *ow, int64_t round);
/* Tells the controller once a second that this worker waits after the last step. */
void sums_tell_end(struct onward *ow);

#endif
