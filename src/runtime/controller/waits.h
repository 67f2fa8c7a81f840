/* waits.h - ends a task whose workers wait for each other in different calls (core/deadlock.h), or
 * for the controller. */
#ifndef RUNTIME_WAITS_H
#define RUNTIME_WAITS_H

#include <stdbool.h>
#include <stdint.h>

struct message;
struct onward;

/* waits.c alone knows the fields. */
struct stand_still {
    int64_t step, since_ns; /* the task's step, and when it was reached */
    int looks;              /* how often a worker was found waiting for the controller */
    bool is_over;           /* stop looking: the task moved on, or the last look is done */
    int64_t epoch;          /* of `waits` */
    struct deadlock *waits; /* where workers wait for each other; NULL: none has reported */
};

/* Warns if a worker waits for the controller in the program's own collective call on
 * MPI_COMM_WORLD. A dedicated controller is a rank of that communicator but never makes the call.
 * Ends the task if the wait lasts. */
void control_look_at_world(struct onward *ow);
/* Records where a worker says that it is waiting. */
void control_take_wait(struct onward *ow, const struct message *message);
void control_forget_waits(struct onward *ow);

#endif
