/* scalapack.c - see onward_scalapack.h. This file uses only the public calls of libonward. */
#include "onward_scalapack.h"

#include <stdio.h>

#include "mpi/grid.h"
#include "mpi/transport.h"
#include "scalapack/illegal.h"

/* The grids of this lineup. --verify gives the workers further communicators, in other orders. */
static struct {
    int64_t epoch;
    int count;
    struct {
        MPI_Comm comm;
        struct grid *grid;
    } list[TRANSPORT_MAX_ORDERS + 1];
} grids;

/* The program's choice; `shape` NULL: none. */
static struct {
    onward_grid_shape *shape;
    void *context;
} chosen;

/* Returns false if there is no grid of exactly so many workers. */
static bool find_shape(int size, int *rows, int *columns)
{
    *rows = *columns = 0;
    if (chosen.shape)
        chosen.shape(chosen.context, size, rows, columns);
    else
        grid_shape(size, rows, columns);
    return *rows > 0 && (int64_t)*rows * *columns == size;
}

/* A flatter grid sends so much more that an idle worker costs less. */
static bool is_good_size(void *context, int size)
{
    int rows, columns;
    (void)context;
    return find_shape(size, &rows, &columns) && (chosen.shape || columns <= 2 * rows + 1);
}

int onward_grid_choose(struct onward *ow, onward_grid_shape *shape, void *context)
{
    if (grids.count > 0) {
        onward_fail(ow, "onward_grid_choose: expected a call before the first onward_next");
        return ONWARD_ERR_ORDER;
    }
    chosen.shape = shape;
    chosen.context = context;
    onward_prefer_sizes(ow, is_good_size, NULL);
    return ONWARD_OK;
}

static int lay_out(void *context, const struct onward_role *role, struct onward_slab *slab)
{
    const struct onward_matrix *matrix = context;
    uint64_t block = (uint64_t)matrix->block;
    int rows, columns;
    if (!find_shape(role->size, &rows, &columns))
        return ONWARD_ERR_ARGUMENT;
    onward_slab_cyclic(slab, 0, (uint64_t)matrix->columns, block, role->rank % columns, columns);
    onward_slab_cyclic(slab, 1, (uint64_t)matrix->rows, block, role->rank / columns, rows);
    return 1;
}

/* `shard` refuses a call without dims, and ends the task if the program ignores that. */
static int protect(__typeof__(onward_shard) *shard, struct onward *ow, const char *name,
                   enum onward_type type, struct onward_matrix *matrix)
{
    if (!matrix || matrix->rows < 1 || matrix->columns < 1 || matrix->block < 1)
        return shard(ow, name, type, 2, NULL, NULL, NULL, NULL);
    const uint64_t dims[] = {(uint64_t)matrix->columns, (uint64_t)matrix->rows};
    onward_prefer_sizes(ow, is_good_size, NULL);
    return shard(ow, name, type, 2, dims, lay_out, matrix, &matrix->array);
}

int onward_matrix_protect(struct onward *ow, const char *name, enum onward_type type,
                          struct onward_matrix *matrix)
{
    return protect(onward_shard, ow, name, type, matrix);
}

int onward_matrix_read_only(struct onward *ow, const char *name, enum onward_type type,
                            struct onward_matrix *matrix)
{
    return protect(onward_shard_read_only, ow, name, type, matrix);
}

struct onward_local_matrix onward_matrix_part(const struct onward *ow,
                                              const struct onward_matrix *matrix,
                                              const struct onward_grid *grid)
{
    static double nothing;
    void *data = onward_part(ow, matrix->array, NULL);
    int rows = grid_share(matrix->rows, matrix->block, grid->row, grid->rows);
    return (struct onward_local_matrix){
        .data = data ? data : &nothing,
        .rows = rows,
        .columns = grid_share(matrix->columns, matrix->block, grid->column, grid->columns),
        .descriptor = {1, grid->context, matrix->rows, matrix->columns, matrix->block,
                       matrix->block, 0, 0, rows > 0 ? rows : 1}};
}

/* A program without protected matrices first comes here. */
static int open_grid(struct onward *ow, const struct onward_role *role, struct grid **grid,
                     struct error *error)
{
    int rows, columns;
    onward_prefer_sizes(ow, is_good_size, NULL);
    if (role->rank == 0 && !illegal_is_noticed())
        onward_warn(ow, "an illegal argument to ScaLAPACK will go unnoticed: expected "
                        "-lonward-scalapack before ScaLAPACK, as pkg-config gives them");
    if (!find_shape(role->size, &rows, &columns))
        return error_set(
            error, ONWARD_ERR_ARGUMENT,
            "the program has chosen a grid of %d x %d for %d workers, expected a place for each",
            rows, columns, role->size);
    return grid_open(role->comm, rows, grid, error);
}

static int find_grid(struct onward *ow, const struct onward_role *role, struct grid **grid,
                     struct error *error)
{
    while (grids.epoch != role->epoch && grids.count > 0)
        grid_abandon(grids.list[--grids.count].grid);
    grids.epoch = role->epoch;
    for (int i = 0; i < grids.count; i++) {
        *grid = grids.list[i].grid;
        if (grids.list[i].comm == role->comm)
            return ONWARD_OK;
    }
    if (grids.count > TRANSPORT_MAX_ORDERS)
        return error_set(error, ONWARD_ERR_LIMIT,
                         "onward_grid_run: expected the role that onward_next gave");
    int code = open_grid(ow, role, grid, error);
    if (code == ONWARD_OK) {
        grids.list[grids.count].comm = role->comm;
        grids.list[grids.count++].grid = *grid;
    }
    return code;
}

static int run(struct onward *ow, const struct onward_role *role, const struct grid *grid,
               onward_grid_work *work, void *context)
{
    char text[256];
    int rows, columns;
    illegal_begin();
    int code = grid_run(grid, work, context);
    const char *refusal = illegal_end();
    if (!refusal)
        return code;
    find_shape(role->size, &rows, &columns);
    snprintf(text, sizeof text, "%s in step %lld, on worker %d of a grid of %d x %d", refusal,
             (long long)role->step, role->rank, rows, columns);
    onward_fail(ow, text);
    return ONWARD_ERR_ARGUMENT;
}

int onward_grid_run(struct onward *ow, const struct onward_role *role, onward_grid_work *work,
                    void *context)
{
    struct grid *grid = NULL;
    struct error error = {0};
    int code = onward_ok(ow) ? find_grid(ow, role, &grid, &error) : ONWARD_ERR_LOST;
    if (code == ONWARD_OK)
        return run(ow, role, grid, work, context);
    if (code != ONWARD_ERR_LOST)
        onward_give_up(ow, ONWARD_ERR_GAVE_UP, error.text);
    return code;
}
