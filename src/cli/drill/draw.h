/* draw.h - the random numbers of a drill. A seed always gives the same sequence: each fault draws
 * four numbers, even if it needs fewer. */
#ifndef LAUNCH_DRAW_H
#define LAUNCH_DRAW_H

#include <stdint.h>

struct draw {
    uint64_t state;
};

/* The two times have the mean 1. The other numbers are uniform in [0, 1). */
struct draw_fault {
    double gap;        /* the time until the fault */
    double kind;       /* selects the kind of fault */
    double victim;     /* selects the member or host */
    double until_back; /* the downtime of a host */
};

void draw_start(struct draw *draw, uint64_t seed);
struct draw_fault draw_next(struct draw *draw);
/* Maps a number in [0, 1) to an index below count, which must be at least 1. */
uint32_t draw_index(double number, uint32_t count);

#endif
