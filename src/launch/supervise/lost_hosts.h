/* lost_hosts.h - finds out which hosts were lost. returns.h takes them back later. */
#ifndef LAUNCH_LOST_HOSTS_H
#define LAUNCH_LOST_HOSTS_H

#include <stdbool.h>

struct place;
struct supervisor;

/* Drops hosts that were lost while mpirun went on, as in Open MPI 6. The members recover by
 * themselves, and the launcher must not restart mpirun to fill the slots of such a host. */
void lost_hosts_look(struct supervisor *s);

/* Returns true if the controller lost all members of the host, and an exit notice is missing.
 * mpirun itself names only the first host that it loses. */
bool lost_hosts_is_gone(const struct supervisor *s, const struct place *place);

/* Returns true if heartbeats came from the host until shortly before mpirun went down. */
bool lost_hosts_was_heard(const struct supervisor *s, const struct place *place);

/* Gives the full probe timeout to each host that was alive when mpirun went down. Otherwise a busy
 * host would be dropped for answering late. */
void lost_hosts_expect_answers(struct supervisor *s);

/* Returns true if the incarnation ended at once, and a probe finds fewer hosts than it began with.
 * A rack that fails host by host can cut several restarts short in this way. */
bool lost_hosts_spread(struct supervisor *s);

#endif
