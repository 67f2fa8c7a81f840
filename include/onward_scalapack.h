/* onward_scalapack.h - libonward-scalapack: ScaLAPACK in a loop of onward.h.
 *
 * Each lineup gets a BLACS grid, and protected matrices move to it. examples/solve.c is a whole
 * program. Results depend on the grid's shape in their last bits, as always with ScaLAPACK. */
#ifndef ONWARD_SCALAPACK_H
#define ONWARD_SCALAPACK_H

#include "onward.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The workers in row-major order. By default the grid has at most 2 * rows + 1 columns, and members
 * that do not fit wait as spares: 7 make a grid of 2 x 3. Only min_workers forces a flatter one. */
struct onward_grid {
    int context; /* of BLACS; do not free */
    int rows, columns;
    int row, column; /* of this worker */
};

/* A callback that sets the shape of a grid of `workers` workers. Unless rows * columns is that
 * number, the task takes fewer workers. The result must be the same in every process. */
typedef void onward_grid_shape(void *context, int workers, int *rows, int *columns);

/* Chooses the shape of this process's grids; NULL gives the default. Call it before the first
 * onward_next. `context` must stay valid until onward_close. Local. Errors: ORDER. */
ONWARD_API int onward_grid_choose(struct onward *ow, onward_grid_shape *shape, void *context);

/* A block-cyclic matrix in square blocks, from the first process on. Set the first three fields. */
struct onward_matrix {
    int rows, columns, block;
    int array; /* as from onward_shard */
};

/* A worker's part of a matrix, in column-major order. */
struct onward_local_matrix {
    void *data; /* never NULL; valid until the next onward_next */
    int rows, columns;
    int descriptor[9]; /* for ScaLAPACK; also fits a work array of rows x columns elements */
};

/* Protects a matrix as onward_shard does. *matrix must stay valid until onward_close. Checkpoints
 * show the transpose. Local. Errors: ARGUMENT, ORDER, LIMIT. */
ONWARD_API int onward_matrix_protect(struct onward *ow, const char *name, enum onward_type type,
                                     struct onward_matrix *matrix);

/* The same for a matrix that step 0 writes and later steps only read: see onward_shard_read_only.
 * It is saved once, and moves to each new grid. */
ONWARD_API int onward_matrix_read_only(struct onward *ow, const char *name, enum onward_type type,
                                       struct onward_matrix *matrix);

/* Returns this worker's part. At step 0 it holds zeros. Local. */
ONWARD_API struct onward_local_matrix onward_matrix_part(const struct onward *ow,
                                                         const struct onward_matrix *matrix,
                                                         const struct onward_grid *grid);

typedef void onward_grid_work(void *context, const struct onward_grid *grid);

/* Calls `work` with the grid of the role, in a step or the final work. Collective over the workers.
 * Call ScaLAPACK and BLACS only there, and neither MPI nor onward's sums.
 *
 * ScaLAPACK cannot return an error. After a loss `work` is therefore left by longjmp, and the
 * result is ONWARD_ERR_LOST: call onward_next. So keep allocated memory in `context`, and use no
 * objects with destructors. ScaLAPACK's own work memory of that one call is not freed.
 * An illegal argument to ScaLAPACK, PBLAS, LAPACK or BLAS leaves `work` too. The result is then
 * ONWARD_ERR_ARGUMENT, and the task ends with the routine's name.
 * The errors MEMORY, LIMIT (over 4,096 workers) and MPI end the task. */
ONWARD_API int onward_grid_run(struct onward *ow, const struct onward_role *role,
                               onward_grid_work *work, void *context);

#ifdef __cplusplus
}
#endif
#endif
