/* shield.h - keeps a batch system's warning from ending a task whose only state is in MPI
 * processes.
 *
 * Slurm may signal every process of a job, and mpirun would then kill the ranks. While this
 * variable is set, mpirun and its daemons start with SIGTERM blocked, and the members outlive the
 * warnings. The launcher gets the signal too, and stops the task with a checkpoint. */
#ifndef BASE_SHIELD_H
#define BASE_SHIELD_H

#define SHIELD_VARIABLE "ONWARD_SHIELD"

#endif
