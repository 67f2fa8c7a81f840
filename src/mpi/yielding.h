/* yielding.h - how often a waiting call of Open MPI gives its core away.
 *
 * The launcher turns on mpi_yield_when_idle, because the controller and the spares have no core of
 * their own. Open MPI then makes a system call in each round of a wait, which triples the time of a
 * small MPI_Allreduce. A worker with a core of its own therefore yields only every ten
 * microseconds. That still lets a crowded machine go on, where pure spinning would not. */
#ifndef MPI_YIELDING_H
#define MPI_YIELDING_H

#include <stdbool.h>

/* Call this after MPI_Init. It has no effect with an MPI that lacks the hook. */
void yielding_expect_crowd(bool is_crowded);

#endif
