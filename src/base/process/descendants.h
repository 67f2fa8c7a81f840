/* descendants.h - lists the descendants of a process. */
#ifndef LAUNCH_PROCESSES_H
#define LAUNCH_PROCESSES_H

#include "base/process.h"

/* Lists the living descendants of this process; the caller frees *list. Returns their number, or -1
 * if /proc cannot be read. A process with a lower ID than its parent may be missed. A subreaper
 * finds that process once the parent has ended. */
int processes_below(struct process **list);
/* As processes_below, for the descendants of all the roots. */
int processes_below_any(const pid_t *roots, int root_count, struct process **list);

/* Returns the state letter of a descendant, as in proc(5), or 0 if pid is no living descendant. */
char processes_state_below(pid_t pid);

#endif
