/* shield.h - keeps a batch system's warning from ending a task whose only state is in MPI
 * processes.
 *
 * Slurm may signal every process of a job, and mpirun would then kill the ranks. While this
 * variable is set, mpirun and its daemons start with SIGTERM blocked, the daemons and agents ignore
 * the warnings, and the members outlive them (runtime/member/deferred_signals.h). The launcher gets
 * the signal too, and stops the task with a checkpoint. */
#ifndef BASE_SHIELD_H
#define BASE_SHIELD_H

#include <signal.h>

#define SHIELD_VARIABLE "ONWARD_SHIELD"

enum { SHIELD_SIGNAL_COUNT = 3 };

/* Returns one of the signals by which batch systems warn. */
static inline int shield_signal(int index)
{
    return (const int[SHIELD_SIGNAL_COUNT]){SIGTERM, SIGUSR1, SIGUSR2}[index];
}

/* The disposition outlasts exec, and a shell passes it on to its commands. */
static inline void shield_ignore_signals(void)
{
    for (int i = 0; i < SHIELD_SIGNAL_COUNT; i++)
        signal(shield_signal(i), SIG_IGN);
}

#endif
