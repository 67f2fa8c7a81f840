/* delay.h - lets workers with sharded arrays meet between two steps before the lineup changes.
 *
 * A step changes the shards in place, so an interrupted step takes the task back to the copies.
 * That is needless while every worker lives, as after the death of the controller or of a spare.
 * The workers then delay the change and go on. At steps that they agree on, they ask each other
 * whether a change is due. If so, each writes a copy of that step, and the change begins. */
#ifndef RUNTIME_DELAY_H
#define RUNTIME_DELAY_H

#include "runtime/member/handle.h"

/* Only delay.c uses the fields. */
struct delay {
    bool is_on;
    bool is_complete;             /* the arrays hold complete_step, which this lineup has done */
    int64_t next_step;            /* when the workers next ask each other */
    int64_t asked_step, asked_ns; /* when they last did */
};

/* Call this when a lineup has opened and this member has its role. */
void delay_opened(struct onward *ow);
/* Records whether the arrays hold complete_step, or the program may be changing them. */
void delay_note_arrays(struct onward *ow, bool are_complete);
/* Returns false if a change begins instead of the next step. Collective over the workers. */
bool delay_allows_step(struct onward *ow);
/* Ends a delay, because this worker waits and may never come to the next meeting. */
void delay_end(struct onward *ow);
/* Writes the copy of complete_step, if the others may have one too. Call this before a change. */
void delay_save_step(struct onward *ow);

#endif
