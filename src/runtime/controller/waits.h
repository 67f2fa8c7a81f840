/* waits.h - detects workers that deadlock by waiting at different points of the program.
 *
 * A blocked worker reports its wait point to the controller every second. The task is stuck once
 * each worker has reported an unchanged point twice in a row. If the points differ, some worker
 * skipped a call. The task then ends with an error that names two of the points. */
#ifndef RUNTIME_WAITS_H
#define RUNTIME_WAITS_H

#include <stdbool.h>
#include <stdint.h>

struct message;
struct onward;
struct wait_point; /* messages.h */
struct waits;      /* the controller's list of all workers */

/* Returns a number that identifies the wait point. Workers at the same point get the same
 * number. */
uint64_t waits_number(const struct wait_point *point);

/* waits.c alone knows the fields. */
struct stand_still {
    int64_t step, since_ns; /* the task's step, and when it was reached */
    int looks;              /* how often a worker was found waiting for the controller */
    bool is_over;           /* stop looking: the task moved on, or the last look is done */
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
