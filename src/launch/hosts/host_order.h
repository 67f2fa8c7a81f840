/* host_order.h - orders the hosts of a restart so that fixed ranks stay where their state is.
 *
 * mpirun fills the hosts in the order of its list. If a lost host were only left out, all ranks
 * behind it would move. */
#ifndef LAUNCH_HOST_ORDER_H
#define LAUNCH_HOST_ORDER_H

#include "launch/hosts/hosts.h"

/* Reorders `hosts`. `before` is the list of the previous start, whose first slots had the ranks.
 * The hosts of those ranks keep their order, and hosts without ranks fill the gaps. The ranks
 * behind a gap move only if no such hosts fit into it. */
void host_order_keep_ranks(struct hosts *hosts, const struct hosts *before, uint32_t rank_count);

#endif
