/* gang_hosts.h - counts the workers on each host, for a command line of torchrun. */
#ifndef CLI_GANG_HOSTS_H
#define CLI_GANG_HOSTS_H

#include "store/rundir/rundir.h"

/* Changes the record's hosts and workers, if it is of such a gang. The hosts of a batch job must be
 * in the record by now. The caller frees *text, which holds the new hosts or is NULL. */
int gang_hosts_fit(struct task_record *record, char **text, struct error *error);

#endif
