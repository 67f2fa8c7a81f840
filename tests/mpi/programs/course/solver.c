/* solver.c - integrates a linear system by implicit steps, each of which ScaLAPACK solves. Rank 0
 * reads the matrix, and broadcasts it.
 *
 *     solver INPUT           INPUT has the steps, the order, and the matrix by columns
 *
 * The steps are slow while a file `slow' exists, so that a test can fail its nodes meanwhile. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "onward_scalapack.h"

void pdelset_(double *, const int *, const int *, const int *, const double *);
void pdgesv_(const int *, const int *, double *, const int *, const int *, const int *, int *,
             double *, const int *, const int *, const int *, int *);
void pdasum_(const int *, double *, const double *, const int *, const int *, const int *,
             const int *);

enum { BLOCK = 4, MOST_ORDER = 64 };

static int steps, order;
static double coefficients[MOST_ORDER * MOST_ORDER];
static struct onward *ow;
static struct onward_role role;
static struct onward_matrix factors, solution;
static const int one = 1;

static void read_input(const char *path)
{
    FILE *file = fopen(path, "r");
    if (!file || fscanf(file, "%d %d", &steps, &order) != 2 || order > MOST_ORDER)
        MPI_Abort(MPI_COMM_WORLD, 2);
    for (int i = 0; i < order * order; i++)
        if (fscanf(file, "%lf", &coefficients[i]) != 1)
            MPI_Abort(MPI_COMM_WORLD, 2);
    fclose(file);
}

static void step(void *context, const struct onward_grid *grid)
{
    int pivots[MOST_ORDER + BLOCK], info;
    struct onward_local_matrix a = onward_matrix_part(ow, &factors, grid);
    struct onward_local_matrix x = onward_matrix_part(ow, &solution, grid);
    (void)context;
    for (int i = 1; i <= order; i++) {
        for (int j = 1; j <= order; j++)
            pdelset_(a.data, &i, &j, a.descriptor, &coefficients[(j - 1) * order + i - 1]);
        if (role.step == 0)
            pdelset_(x.data, &i, &one, x.descriptor, &(double){i});
    }
    pdgesv_(&order, &one, a.data, &one, &one, a.descriptor, pivots, x.data, &one, &one,
            x.descriptor, &info);
}

static void finish(void *context, const struct onward_grid *grid)
{
    double sum = 0;
    struct onward_local_matrix x = onward_matrix_part(ow, &solution, grid);
    (void)context;
    pdasum_(&order, &sum, x.data, &one, &one, x.descriptor, &one);
    if (role.rank == 0)
        printf("result %.8g\n", sum);
}

int main(int argc, char **argv)
{
    int rank, size, verdict;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    if (rank == 0) {
        printf("solver on %d processes\n", size);
        read_input(argv[1]);
    }
    MPI_Bcast(&steps, 1, MPI_INT, 0, MPI_COMM_WORLD);
    MPI_Bcast(&order, 1, MPI_INT, 0, MPI_COMM_WORLD);
    MPI_Bcast(coefficients, order * order, MPI_DOUBLE, 0, MPI_COMM_WORLD);

    struct onward_options options;
    onward_options_init(&options);
    options.subtask_count = MOST_ORDER;
    options.step_count = steps;
    options.wants_finish = true;
    if (onward_open(MPI_COMM_WORLD, &options, &ow) != ONWARD_OK)
        return fprintf(stderr, "%s\n", onward_text(NULL)), 1;
    factors = (struct onward_matrix){.rows = order, .columns = order, .block = BLOCK};
    solution = (struct onward_matrix){.rows = order, .columns = 1, .block = BLOCK};
    onward_matrix_protect(ow, "factors", ONWARD_DOUBLE, &factors);
    onward_matrix_protect(ow, "solution", ONWARD_DOUBLE, &solution);
    while ((verdict = onward_next(ow, &role)) > ONWARD_DONE) {
        usleep(access("slow", F_OK) == 0 ? 200000 : 0);
        onward_grid_run(ow, &role, verdict == ONWARD_STEP ? step : finish, NULL);
    }
    int status = onward_exit_code(onward_close(ow));
    MPI_Finalize();
    return status;
}
