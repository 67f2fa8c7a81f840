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

/* The same for all workers that wait for each other, and another one for each other point. */
uint64_t waits_number(const struct wait_point *point);

/* waits.c alone knows the fields. */
struct stand_still {
    int64_t step, since_ns; /* so long the task has been at that step */
    int looks;              /* so often a worker was found waiting for the controller */
    bool is_over;           /* that wait was judged, or it ended */
    struct waits *waits;    /* of the workers for each other; NULL: none was told */
};

/* Warns where a worker waits for the controller outside of the library: in a collective call on
 * MPI_COMM_WORLD, of which a dedicated controller is one of the ranks, and takes no part. Ends the
 * task if that wait lasts. */
void control_look_at_world(struct onward *ow);
/* The controller takes what a worker told. */
void control_take_wait(struct onward *ow, const struct message *message);
void control_forget_waits(struct onward *ow);

#endif
