/* own_mpi.h - the environment of the Open MPI that a wheel brings along for onward's own members.
 *
 * The site's variables would lead that Open MPI to the site's files and networks, and its own
 * variables would mislead the site's MPI. So its mpirun and its daemons hide the site's variables
 * as they start, and the members give them back to the user's commands. */
#ifndef HOST_OWN_MPI_H
#define HOST_OWN_MPI_H

#include <stdbool.h>

/* Changes this process's environment for the Open MPI in `folder`. With preloads_mpi, LD_PRELOAD is
 * hidden too. Returns false if memory runs out. */
bool own_mpi_enter(const char *folder, bool preloads_mpi);

/* Returns what a user's command gets for a NAME=VALUE of a member: that pair, a part of it, or
 * NULL. The variables OMPI_, PMIX_ and PRTE_ are left to the caller, since every mpirun changes
 * those. */
char *own_mpi_leave(char *pair);

#endif
