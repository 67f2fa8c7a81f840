/* grid.c - see grid.h. Calls of BLACS and ScaLAPACK are made under a guard (grid_guard.h). */
#include "mpi/grid.h"

#include <limits.h>
#include <stdlib.h>

#include "mpi/grid_guard.h"
#include "mpi/program_calls.h"
#include "mpi/ulfm.h"

int Csys2blacs_handle(MPI_Comm comm);
void Cblacs_gridinit(int *context, const char *order, int rows, int columns);
void Cblacs_gridinfo(int context, int *rows, int *columns, int *row, int *column);
int numroc_(const int *extent, const int *block, const int *index, const int *first,
            const int *count);
void pb_topset_(const int *context, const char *operation, const char *scope, const char *topology);
void pdpotrf_(const char *uplo, const int *n, double *a, const int *ia, const int *ja,
              const int *descriptor, int *info);
void pdpotrs_(const char *uplo, const int *n, const int *right, const double *a, const int *ia,
              const int *ja, const int *descriptor_a, double *b, const int *ib, const int *jb,
              const int *descriptor_b, int *info);

struct grid {
    MPI_Comm comm; /* of BLACS, derived from the team */
    MPI_Comm team;
    int context;
    int rows, columns, row, column;
};

void grid_shape(int size, int *rows, int *columns)
{
    *rows = 1;
    for (int r = 1; r * r <= size; r++)
        if (size % r == 0)
            *rows = r;
    *columns = size / *rows;
}

static int derive(struct grid *grid)
{
    int code = MPI_Comm_dup(grid->team, &grid->comm);
    if (code == MPI_SUCCESS)
        code = MPI_Comm_set_errhandler(grid->comm, MPI_ERRORS_RETURN); /* BLACS inherits it */
    if (code == MPI_SUCCESS)
        code = MPI_Comm_set_name(grid->comm, GUARDED_COMM_NAME);
    return grid_agree(grid->team, code == MPI_SUCCESS);
}

static int init_blacs(struct grid *grid, struct error *error)
{
    int rows = -1, columns = -1;
    grid_guard_enter(grid->team);
    grid->context = Csys2blacs_handle(grid->comm);
    Cblacs_gridinit(&grid->context, "Row-major", grid->rows, grid->columns);
    int code = grid_guard_leave();
    if (code != ONWARD_OK)
        return code;
    Cblacs_gridinfo(grid->context, &rows, &columns, &grid->row, &grid->column);
    if (rows == grid->rows && columns == grid->columns && grid_guard_derived() > 0)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_MPI,
                     "BLACS made a grid of %d x %d and %d communicators, expected %d x %d", rows,
                     columns, grid_guard_derived(), grid->rows, grid->columns);
}

int grid_open(MPI_Comm comm, int rows, struct grid **result, struct error *error)
{
    int size;
    struct grid *grid = calloc(1, sizeof *grid);
    *result = NULL;
    if (grid_agree(comm, grid != NULL) != ONWARD_OK) {
        int lost = grid ? ONWARD_ERR_LOST
                        : error_set(error, ONWARD_ERR_MEMORY, "no memory for a process grid");
        free(grid);
        return lost;
    }
    grid->team = comm;
    MPI_Comm_size(comm, &size);
    grid->rows = rows;
    grid->columns = size / rows;
    int code = size <= GRID_GUARD_MOST_WORKERS
                   ? derive(grid)
                   : error_set(error, ONWARD_ERR_LIMIT, "a process grid of %d workers, at most %d",
                               size, GRID_GUARD_MOST_WORKERS);
    if (code == ONWARD_OK)
        code = init_blacs(grid, error);
    if (code != ONWARD_OK)
        free(grid);
    else
        *result = grid;
    return code;
}

void grid_abandon(struct grid *grid)
{
    free(grid);
}

int grid_share(int extent, int block, int index, int count)
{
    return numroc_(&extent, &block, &index, &(int){0}, &count);
}

/* A routine that was left has not restored PBLAS' topologies, and a newcomer has the default. */
static void reset_topologies(int context)
{
    for (const char *operation = "BC"; *operation; operation++) /* broadcast, combine */
        for (const char *scope = "RCA"; *scope; scope++)        /* row, column, all */
            pb_topset_(&context, operation, scope, " ");
}

int grid_run(const struct grid *grid, onward_grid_work *work, void *context)
{
    const struct onward_grid shown = {grid->context, grid->rows, grid->columns, grid->row,
                                      grid->column};
    jmp_buf escape;
    grid_guard_enter(grid->team);
    if (setjmp(escape) == 0) {
        grid_guard_escape_to(&escape);
        work(context, &shown);
    } else {
        reset_topologies(grid->context);
        if (!grid_guard_is_failing()) {
            grid_guard_abandon();
            return ONWARD_ERR_ARGUMENT;
        }
    }
    return grid_guard_leave();
}

int grid_solve(const struct grid *grid, const struct grid_system *system, int *info)
{
    const int one = 1;
    const int n = system->order, right = system->right, block = system->block;
    const int held = grid_share(n, block, grid->row, grid->rows), lead = held > 0 ? held : 1;
    const int matrix[] = {1, grid->context, n, n, block, block, 0, 0, lead};
    const int solution[] = {1, grid->context, n, right, block, block, 0, 0, lead};
    int own = 0;
    *info = 0;
    if (grid_agree(grid->team, true) != ONWARD_OK)
        return ONWARD_ERR_LOST;
    grid_guard_enter(grid->team);
    pdpotrf_("L", &n, system->matrix, &one, &one, matrix, &own);
    int code = grid_guard_leave();
    if (code == ONWARD_OK &&
        MPI_Allreduce(&own, info, 1, MPI_INT, MPI_MAX, grid->team) != MPI_SUCCESS)
        code = ONWARD_ERR_LOST;
    if (code != ONWARD_OK || *info > 0)
        return code;
    if (*info < 0)
        return ONWARD_ERR_ARGUMENT;
    grid_guard_enter(grid->team);
    pdpotrs_("L", &n, &right, system->matrix, &one, &one, matrix, system->solution, &one, &one,
             solution, &own);
    return grid_guard_leave();
}

/* A struct grid_runs in the terms of MPI. */
struct layout {
    MPI_Datatype type;
    int *counts, *places;
};

/* Empty runs get a count of 0, because collectives may skip a message by its count alone. */
static int lay_out(MPI_Comm comm, const struct grid_runs *runs, struct layout *layout)
{
    int size;
    MPI_Comm_size(comm, &size);
    layout->counts = calloc((size_t)size * 2 + 1, sizeof(int));
    if (!layout->counts)
        return ONWARD_ERR_MEMORY;
    layout->places = layout->counts + size;
    for (int k = 0; k < size && runs->length > 0; k++) {
        if (runs->counts[k] > INT_MAX - layout->places[k])
            return ONWARD_ERR_LIMIT;
        layout->counts[k] = runs->counts[k];
        layout->places[k + 1] = layout->places[k] + runs->counts[k];
    }
    int code = MPI_Type_contiguous(runs->length > 0 ? runs->length : 1, MPI_DOUBLE, &layout->type);
    if (code == MPI_SUCCESS)
        code = MPI_Type_commit(&layout->type);
    return code == MPI_SUCCESS ? ONWARD_OK : ONWARD_ERR_MEMORY;
}

/* After a loss the type is abandoned. Open MPI 5.0 can go on with a send of the failed collective,
 * and crashes if its type was freed. */
static void release_layout(struct layout *layout, int code)
{
    if (layout->type != MPI_DATATYPE_NULL && code != ONWARD_ERR_LOST)
        MPI_Type_free(&layout->type);
    free(layout->counts);
}

int grid_exchange(MPI_Comm comm, const struct grid_runs *send, const struct grid_runs *receive)
{
    struct layout out = {.type = MPI_DATATYPE_NULL}, in = out;
    int code = lay_out(comm, send, &out);
    if (code == ONWARD_OK)
        code = lay_out(comm, receive, &in);
    if (code == ONWARD_OK &&
        MPI_Alltoallv(send->values, out.counts, out.places, out.type, receive->values, in.counts,
                      in.places, in.type, comm) != MPI_SUCCESS)
        code = ONWARD_ERR_LOST;
    release_layout(&out, code);
    release_layout(&in, code);
    return code;
}

int grid_gather(MPI_Comm comm, const struct grid_runs *runs)
{
    struct layout all = {.type = MPI_DATATYPE_NULL};
    int code = lay_out(comm, runs, &all);
    if (code == ONWARD_OK && MPI_Allgatherv(MPI_IN_PLACE, 0, all.type, runs->values, all.counts,
                                            all.places, all.type, comm) != MPI_SUCCESS)
        code = ONWARD_ERR_LOST;
    release_layout(&all, code);
    return code;
}

int grid_sum(MPI_Comm comm, double *values, uint64_t count)
{
    int code = MPI_SUCCESS;
    for (uint64_t done = 0; done < count && code == MPI_SUCCESS; done += INT_MAX) {
        int piece = count - done < INT_MAX ? (int)(count - done) : INT_MAX;
        code = MPI_Allreduce(MPI_IN_PLACE, values + done, piece, MPI_DOUBLE, MPI_SUM, comm);
    }
    return code == MPI_SUCCESS ? ONWARD_OK : ONWARD_ERR_LOST;
}
