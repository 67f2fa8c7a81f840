/* lost_hosts.h - hosts that were lost while mpirun went on, as that of Open MPI 6 does.
 *
 * The members recover by themselves. The launcher has to stop counting on the host: otherwise it
 * would start mpirun again to fill the host's slots. returns.h takes the host back later. */
#ifndef LAUNCH_LOST_HOSTS_H
#define LAUNCH_LOST_HOSTS_H

struct supervisor;

void lost_hosts_look(struct supervisor *s);

#endif
