/* step_errors.h - a worker's answer to trouble in the program's own MPI calls.
 *
 *     the program                              the worker
 *     stays in a discarded step                asks the launcher for a restart, after a few seconds
 *     meets a loss in BLACS, or then aborts    asks for a restart at once
 *     calls MPI_Abort without a loss           ends the task with that status
 *     makes the same wrong MPI call again      ends the task with MPI's text */
#ifndef RUNTIME_STEP_ERRORS_H
#define RUNTIME_STEP_ERRORS_H

#include <stdbool.h>
#include <stdint.h>

struct onward;
struct onward_role;

/* step_errors.c alone knows the fields. */
struct step_errors {
    int64_t begin_ns;   /* of the running step; 0: none runs */
    int64_t longest_ns; /* of the steps so far */
    int64_t mistake_step;
    int mistake_count; /* in that step */
    bool is_armed;     /* the watchdog limits the rest of the step */
    bool has_warned;   /* of MPI_COMM_WORLD */
};

void step_errors_open(struct onward *ow);
void step_errors_close(void);
/* Call these when the program gets a step or its final work, and when it comes back. */
void step_errors_begin(struct onward *ow, const struct onward_role *role);
void step_errors_end(struct onward *ow);

#endif
