/* local_ranks.h - the number of a rank among the workers of its host, by which programs and their
 * wrappers choose a GPU. mpirun's own numbers count the controller too. */
#ifndef HOST_LOCAL_RANKS_H
#define HOST_LOCAL_RANKS_H

/* "NAME SLOTS ..." for the controller's host, and then for each host with more ranks than slots.
 * Unset for a task on one host. */
#define LOCAL_RANKS_VARIABLE "ONWARD_LOCAL_RANKS"

/* Returns the local rank without the controller, which itself gets 0. For fixed ranks, it also
 * rewrites Open MPI's variables. Those begin again at 0 beyond the host's slots, since a GPU that
 * is shared serves better than one that does not exist. */
long local_ranks_renumber(void);

#endif
