/* rollback.h - the launcher's part when a task goes back to its last verified step.
 *
 * Workers that have outvoted one of them call the launcher with that step. The later checkpoints
 * may be wrong, and a controller must not find them. So they are set aside between two starts of
 * mpirun, and then the call is answered. RUN/evidence/rollback holds the step meanwhile, for a
 * successor. */
#ifndef LAUNCH_ROLLBACK_H
#define LAUNCH_ROLLBACK_H

#include "launch/task/task.h"

struct rollback {
    struct keepers_call call; /* that waits for the answer */
    int64_t step;
    bool is_due;
};

void rollback_take(struct rollback *rollback, struct task *task, struct keepers_call call,
                   int64_t step);
/* Ends the incarnation if the workers wait for that. */
void rollback_look(struct rollback *rollback, struct task *task);
/* Call this while no controller runs. */
int rollback_carry_out(struct rollback *rollback, struct task *task, struct error *error);

#endif
