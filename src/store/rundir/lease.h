/* lease.h - the files that decide which launcher leads a task (core/supervisor/election.h).
 *
 *     lease/TERM           "LINEAGE RENEWALS STATE SAVES"; created exclusively; the highest counts
 *     lease/orphans/NAME   created by each orphan, and removed by the launcher that counts them
 *
 * No lock and no time stamp is used. Names are found by listing, and a file is opened for each
 * access, because NFS revalidates its caches only then. `run` is the path of the run directory. */
#ifndef STORE_LEASE_H
#define STORE_LEASE_H

#include "core/supervisor/election.h"

/* Reads the newest term. A task without any has the term 0, and LEASE_OVER. */
bool lease_read(const char *run, struct lease *lease);

/* Creates lease->term. Returns false, with errno set, if it exists or cannot be written. */
bool lease_take(const char *run, struct lease *lease);

/* Counts lease->renewals up, and writes in place, which works on a full disk too. */
bool lease_renew(const char *run, struct lease *lease);

void lease_show_orphan(const char *run, const char *name);
/* Returns how many orphans have shown themselves since the call before. */
uint32_t lease_count_orphans(const char *run);

#endif
