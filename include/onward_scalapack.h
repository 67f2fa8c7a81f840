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

/* The workers in row-major order, as near to a square as their number allows. */
struct onward_grid {
    int context; /* of BLACS; do not free */
    int rows, columns;
    int row, column; /* of this worker */
};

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
 * The errors MEMORY, LIMIT (over 4,096 workers) and MPI end the task. */
ONWARD_API int onward_grid_run(struct onward *ow, const struct onward_role *role,
                               onward_grid_work *work, void *context);

#ifdef __cplusplus
}
#endif
#endif
