/* grid_guard.h - MPI calls for BLACS that return even when a worker is lost.
 *
 * ScaLAPACK ignores return codes, and BLACS aborts the job on an unexpected one. After a loss,
 * workers in intact communicators wait for workers that met the error. Revoking those communicators
 * crashes Open MPI 5 if it cuts a long message between living workers.
 *
 * The guard therefore intercepts BLACS' calls through MPI's profiling interface. Every wait checks
 * whether the team was revoked. After a revocation all calls do nothing and report success, so
 * ScaLAPACK soon finishes, with invalid numbers. */
#ifndef MPI_GRID_GUARD_H
#define MPI_GRID_GUARD_H

#include <mpi.h>
#include <setjmp.h>
#include <stdbool.h>

/* The most workers of a grid. */
enum { GRID_GUARD_MOST_WORKERS = 4096 };

/* Starts guarding MPI calls. A revocation of `team` signals a loss. Not collective. */
void grid_guard_enter(MPI_Comm team);
/* Until grid_guard_leave, a call that would return without its data jumps to `escape` instead. */
void grid_guard_escape_to(jmp_buf *escape);
/* Jumps there now. */
_Noreturn void grid_guard_escape(void);
/* Returns whether a call has met a loss since grid_guard_enter. */
bool grid_guard_is_failing(void);
/* Stops guarding on this worker alone. */
void grid_guard_abandon(void);
/* Stops guarding. Collective over the team. If any worker met an error, revokes the team and
 * returns ONWARD_ERR_LOST. */
int grid_guard_leave(void);
/* How many communicators BLACS has derived since grid_guard_enter. */
int grid_guard_derived(void);

#endif
