/* farm_environment.h - prepares the environment for the commands of a farm or a gang. */
#ifndef LAUNCH_FARM_ENVIRONMENT_H
#define LAUNCH_FARM_ENVIRONMENT_H

#include <stdbool.h>

/* Saves the user's MPI variables (OMPI_MCA_... and the like) in ONWARD_MPI_VARIABLES, one per line.
 * mpirun overrides some for the members, but the commands must get the user's values
 * (host/runner/runner_environment.c).
 *
 * The members of a task with commands send little over MPI, so three features that take a third of
 * their start time are disabled. These are UCX's memory hooks, hwloc's plugins for finding devices,
 * and the memory that PMIx shares between the ranks of a host. */
void farm_environment_export(bool has_commands);

#endif
