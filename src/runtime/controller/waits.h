/* waits.h - workers that wait for each other at different places of the program wait for ever.
 *
 * A worker that has waited for a second tells the controller where, and tells it again each second.
 * When all workers have told the same place twice in a row, nobody moves any more. If the places
 * differ, the program left out a call on some worker: the task ends, and the text names both. */
#ifndef RUNTIME_WAITS_H
#define RUNTIME_WAITS_H

#include <stdbool.h>
#include <stdint.h>

struct message;
struct onward;
struct wait_point; /* handle.h */
struct waits;      /* the controller's list of all workers */

/* Returns a number that identifies the wait point. Workers at the same point get the same
 * number. */
uint64_t waits_number(const struct wait_point *point);

/* waits.c alone knows the fields. */
struct stand_still {
    int64_t step, since_ns; /* the task's step, and when it was reached */
    int looks;              /* how often a worker was found waiting for the controller */
    bool is_over;           /* that wait was judged, or it ended */
    struct waits *waits;    /* where workers wait for each other; NULL: none has reported */
};

/* Warns if a worker waits for the controller in the program's own collective call on
 * MPI_COMM_WORLD. A dedicated controller is a rank of that communicator but never makes the call.
 * Ends the task if the wait lasts. */
void control_look_at_world(struct onward *ow);
/* Records where a worker says that it is waiting. */
void control_take_wait(struct onward *ow, const struct message *message);
void control_forget_waits(struct onward *ow);

#endif
