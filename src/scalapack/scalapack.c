/* scalapack.c - see onward_scalapack.h. This file uses only the public calls of libonward. */
#include "onward_scalapack.h"

#include "mpi/grid.h"
#include "mpi/transport.h"

/* The grids of this lineup. --verify gives the workers further communicators, in other orders. */
static struct {
    int64_t epoch;
    int count;
    struct {
        MPI_Comm comm;
        struct grid *grid;
    } list[TRANSPORT_MAX_ORDERS + 1];
} grids;

static int lay_out(void *context, const struct onward_role *role, struct onward_slab *slab)
{
    const struct onward_matrix *matrix = context;
    uint64_t block = (uint64_t)matrix->block;
    int rows, columns;
    grid_shape(role->size, &rows, &columns);
    onward_slab_cyclic(slab, 0, (uint64_t)matrix->columns, block, role->rank % columns, columns);
    onward_slab_cyclic(slab, 1, (uint64_t)matrix->rows, block, role->rank / columns, rows);
    return 1;
}

/* onward_shard refuses a call without dims, and ends the task if the program ignores that. */
int onward_matrix_protect(struct onward *ow, const char *name, enum onward_type type,
                          struct onward_matrix *matrix)
{
    if (!matrix || matrix->rows < 1 || matrix->columns < 1 || matrix->block < 1)
        return onward_shard(ow, name, type, 2, NULL, NULL, NULL, NULL);
    const uint64_t dims[] = {(uint64_t)matrix->columns, (uint64_t)matrix->rows};
    return onward_shard(ow, name, type, 2, dims, lay_out, matrix, &matrix->array);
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

static int find_grid(const struct onward_role *role, struct grid **grid, struct error *error)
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
    int code = grid_open(role->comm, grid, error);
    if (code == ONWARD_OK) {
        grids.list[grids.count].comm = role->comm;
        grids.list[grids.count++].grid = *grid;
    }
    return code;
}

int onward_grid_run(struct onward *ow, const struct onward_role *role, onward_grid_work *work,
                    void *context)
{
    struct grid *grid = NULL;
    struct error error = {0};
    int code = onward_ok(ow) ? find_grid(role, &grid, &error) : ONWARD_ERR_LOST;
    if (code == ONWARD_OK)
        return grid_run(grid, work, context);
    if (code != ONWARD_ERR_LOST)
        onward_give_up(ow, ONWARD_ERR_GAVE_UP, error.text);
    return code;
}
