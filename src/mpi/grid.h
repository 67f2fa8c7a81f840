/* grid.h - a process grid over the workers of an epoch. Only this module calls BLACS and ScaLAPACK.
 *
 * A grid belongs to one communicator, which is revoked when the epoch changes. The BLACS context is
 * then abandoned, at a cost of a few kilobytes. If a worker is lost inside ScaLAPACK, the other
 * workers return early with invalid numbers (grid_guard.h).
 *
 * All functions except grid_shape and grid_abandon are collective and return an enum onward_error.
 * They return ONWARD_ERR_LOST after a loss. */
#ifndef MPI_GRID_H
#define MPI_GRID_H

#include <mpi.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "onward_scalapack.h"

struct grid;

/* rows x columns = size, as near to a square as it gets, rows <= columns. Worker `rank` is in row
 * rank / columns and column rank % columns. Local, thread-safe. */
void grid_shape(int size, int *rows, int *columns);

/* Returns how many of `extent` rows or columns process `index` of `count` holds. Local. */
int grid_share(int extent, int block, int index, int count);

/* Returns ONWARD_OK if all workers report that they are healthy. Otherwise, or if a loss interrupts
 * the agreement, revokes the team and returns ONWARD_ERR_LOST. */
int grid_agree(MPI_Comm comm, bool healthy);

/* Makes the grid; *grid is the caller's. `rows` divides the number of workers.
 * Errors: LOST, MEMORY, LIMIT, MPI. */
int grid_open(MPI_Comm comm, int rows, struct grid **grid, struct error *error);
/* Frees the handle; the context is abandoned. Local. NULL is allowed. */
void grid_abandon(struct grid *grid);

/* Calls `work`, and leaves it by longjmp at a loss. Routines that exchange indices, such as pivots,
 * must not go on with invalid numbers. ONWARD_ERR_ARGUMENT means that `work` has called
 * grid_guard_escape. The others then wait for this worker until the team is revoked. */
int grid_run(const struct grid *grid, onward_grid_work *work, void *context);

/* A symmetric positive definite system with `order` unknowns and `right` right-hand sides. Both
 * arrays are column-major and block-cyclic, in square blocks that start at the first process.
 *
 * grid_solve overwrites the lower triangle of `matrix` with its Cholesky factor, and the right-hand
 * sides in `solution` with the solution. On all workers *info is 0, or the order of the leading
 * minor that is not positive definite. ERR_ARGUMENT means that ScaLAPACK refused the system. */
struct grid_system {
    int order, right, block;
    double *matrix, *solution;
};
int grid_solve(const struct grid *grid, const struct grid_system *system, int *info);

/* A buffer with counts[k] runs of `length` doubles for each worker k, packed in order of rank.
 * MPI counts the runs, so the number of doubles may exceed an int. */
struct grid_runs {
    double *values;
    int length;
    const int *counts;
};

/* Sends each worker its part of `send`, and receives its part of `receive`. The two ends must agree
 * on the number of doubles only. Errors: LOST, MEMORY, LIMIT (more runs than an int holds). */
int grid_exchange(MPI_Comm comm, const struct grid_runs *send, const struct grid_runs *receive);

/* Each worker fills in its own part, and gets all others. Errors: as for grid_exchange. */
int grid_gather(MPI_Comm comm, const struct grid_runs *runs);

/* Each element becomes its sum over all workers. */
int grid_sum(MPI_Comm comm, double *values, uint64_t count);

#endif
