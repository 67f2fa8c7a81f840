/* pmix_calls.h - the two places where onward goes past MPI, to the PMIx library below it. */
#ifndef MPI_PMIX_CALLS_H
#define MPI_PMIX_CALLS_H

#include <stdbool.h>
#include <stdint.h>

/* Raises, in this process alone, the event by which mpirun reports a dead rank. ULFM then fails the
 * calls that wait for that rank. `job` and `rank` are the dead process's PMIX_NAMESPACE and
 * PMIX_RANK. Any thread may call this while MPI is initialised. */
void pmix_declare_dead(const char *job, uint32_t rank);

/* While `skips` is set, MPI_Comm_spawn leaves PMIx_Connect out. A process that onward has spawned
 * leaves it out in MPI_Init by itself.
 *
 * That call only fetches addresses ahead of time, which MPI otherwise looks up as it needs them.
 * Under PRRTE 3, one such call between two hosts makes later spawns fail. */
void pmix_skip_connect(bool skips);

#endif
