/* control_signal.h - without a launcher, SIGTERM saves this host's copy, and then stops the task.
 *
 * mpirun kills its ranks a quarter of a second after their SIGTERM, and Slurm kills those on other
 * nodes at once. The controller may then be stuck in MPI. So a thread awaits the signal, and a
 * process outside of mpirun's reach flushes the copy. An mpirun that is held at its exit
 * (mpirun_hold.h) counts as a signal. */
#ifndef RUNTIME_CONTROL_SIGNAL_H
#define RUNTIME_CONTROL_SIGNAL_H

#include "base/background.h"

struct onward;

struct control_signal {
    struct background_task task;
    bool is_watching;
    atomic_bool is_closing;
    const char *cause; /* of the last flush, in words */
};

/* Call this in each tick. Returns true after each signal, once its flush is over. */
bool control_take_signal(struct onward *ow);
void control_release_signal(struct onward *ow);

#endif
