/* core_sets.h - binds the workers of a host to their cores where mpirun cannot do that.
 *
 * mpirun would give the controller a core, and knows nothing of replacements and resident programs.
 * So the launcher lists one set of CPUs for each worker of a host (launch/mpirun/cores.h). A worker
 * holds its set as long as it lives, and a replacement takes the set that has become free. */
#ifndef HOST_CORE_SETS_H
#define HOST_CORE_SETS_H

#include <sched.h>
#include <stdbool.h>
#include <stdint.h>

/* Holds NAME;ALL;SET;SET..., where ALL and each SET are lists of CPUs such as 0-3,8. NAME is that
 * of the launcher. ALL are the CPUs from which the sets were chosen. A host with other CPUs uses
 * those that have the same positions among its own. */
#define CORE_SETS_VARIABLE "ONWARD_CORES"

enum { CORE_SETS_ANY = -1 };

/* Takes the set with this index, or any that is free. Returns a descriptor that holds the set until
 * it is closed, or -1 if no such set is free. `sets` may be NULL. */
int core_sets_take(const char *sets, int index, cpu_set_t *cpus);

/* Binds all threads of all descendants of this process. */
void core_sets_bind_descendants(const cpu_set_t *cpus);

/* Counts the cores that this process may use. The hardware threads of one core count once. */
uint32_t core_sets_count_cores(void);

#endif
