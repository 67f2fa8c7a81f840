/* lost_hosts.h - tells MPI of the processes that were lost with their host.
 *
 * mpirun never learns of a lost host (preload/guard/lost_daemons.h), and after a power cut no
 * connection closes. So the launcher names the dead processes on its board, and a thread of each
 * member declares them dead to its own MPI library. */
#ifndef RUNTIME_LOST_HOSTS_H
#define RUNTIME_LOST_HOSTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "runtime/member/bell.h"

struct lost_hosts;

/* Gives the launcher this process's name in MPI, and starts the thread. Each loss rings `bell`,
 * which must outlive *hosts. *hosts is NULL without a launcher, and the other calls accept that. */
int lost_hosts_begin(int64_t incarnation, const struct bell *bell, struct lost_hosts **hosts,
                     struct error *error);
/* Call this before MPI is finalised. */
void lost_hosts_end(struct lost_hosts *hosts);

/* Returns how many hosts this mpirun has lost. */
uint32_t lost_hosts_count(struct lost_hosts *hosts);
/* Returns whether it has lost the host of that listed name. Any thread may ask. */
bool lost_hosts_include(struct lost_hosts *hosts, const char *name);

#endif
