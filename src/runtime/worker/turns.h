/* turns.h - finds a program that swaps pointers to its arrays without ONWARD_BY_POINTER.
 *
 * A restore cannot swap the pointers back, so the next steps may write the wrong arrays. Until then
 * such a program looks like one that chooses its buffer by the step's number, which is right. So
 * RUN/turns notes which arrays the task's first steps have changed, and each worker compares its
 * first steps after a restore with those. */
#ifndef RUNTIME_TURNS_H
#define RUNTIME_TURNS_H

#include "runtime/member/handle.h"

enum { TURNS_PERIOD = 6 }; /* Rings of two and of three buffers both repeat after so many steps. */

/* Only turns.c uses the fields. */
struct turns {
    int64_t epoch, first_step, next_step; /* of the steps that this worker has done in a row */
    char changed[TURNS_PERIOD][ONWARD_MAX_ARRAYS]; /* by the step's number modulo the period */
};

/* Call this before a step is committed. Returns false if the task fails instead. */
bool turns_hold(struct onward *ow);

#endif
