/* solve.c - inverse iteration with ScaLAPACK: each step solves A y = x by pdgesv, and scales y to
 * the next x. The result is the smallest eigenvalue of A. After a loss both matrices move to the
 * grid of the workers that are left.
 *
 *     cc solve.c $(pkg-config --cflags --libs onward-scalapack)
 *     onward run -n 4 --inject kill:worker=1@step=10 -- ./a.out [ORDER STEPS] */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "onward_scalapack.h"

void pdgesv_(const int *n, const int *right, double *a, const int *ia, const int *ja,
             const int *of_a, int *pivots, double *b, const int *ib, const int *jb, const int *of_b,
             int *info);
double pdlange_(const char *norm, const int *m, const int *n, const double *a, const int *ia,
                const int *ja, const int *of_a, double *work, size_t norm_length);

enum { BLOCK = 16 };

struct problem {
    struct onward *ow;
    struct onward_role role;
    struct onward_matrix a, x;
    double eigenvalue;
    double *factors; /* Work arrays are kept here, because a loss leaves iterate() by a jump. */
    int *pivots;
};

static int global_index(int local, int process, int process_count)
{
    return (local / BLOCK * process_count + process) * BLOCK + local % BLOCK;
}

/* A is the second difference, whose smallest eigenvalue is 2 - 2 cos(pi / (ORDER + 1)). */
static void fill(const struct onward_grid *grid, const struct onward_local_matrix *a,
                 const struct onward_local_matrix *x)
{
    double *entry = a->data, *guess = x->data;
    for (int j = 0; j < a->columns; j++)
        for (int i = 0; i < a->rows; i++) {
            int distance = abs(global_index(i, grid->row, grid->rows) -
                               global_index(j, grid->column, grid->columns));
            *entry++ = distance == 0 ? 2 : distance == 1 ? -1 : 0;
        }
    for (int i = 0; i < x->rows * x->columns; i++)
        guess[i] = 1;
}

static void *resize(void *memory, size_t bytes)
{
    void *resized = realloc(memory, bytes + 1);
    if (!resized) {
        perror("solve");
        exit(1);
    }
    return resized;
}

static void iterate(void *context, const struct onward_grid *grid)
{
    struct problem *problem = context;
    struct onward_local_matrix a = onward_matrix_part(problem->ow, &problem->a, grid);
    struct onward_local_matrix x = onward_matrix_part(problem->ow, &problem->x, grid);
    size_t bytes = (size_t)a.rows * (size_t)a.columns * sizeof(double);
    int order = problem->a.rows, one = 1, info;
    double *y = x.data;
    if (problem->role.step == 0)
        fill(grid, &a, &x);
    problem->factors = memcpy(resize(problem->factors, bytes), a.data, bytes);
    problem->pivots = resize(problem->pivots, (size_t)(a.rows + BLOCK) * sizeof(int));
    pdgesv_(&order, &one, problem->factors, &one, &one, a.descriptor, problem->pivots, y, &one,
            &one, x.descriptor, &info);
    problem->eigenvalue =
        info != 0 ? 0 : 1 / pdlange_("M", &order, &one, y, &one, &one, x.descriptor, NULL, 1);
    for (int i = 0; i < x.rows * x.columns; i++)
        y[i] *= problem->eigenvalue;
}

int main(int argc, char **argv)
{
    int order = argc > 2 ? atoi(argv[1]) : 200, verdict;
    struct problem problem = {.a = {.rows = order, .columns = order, .block = BLOCK},
                              .x = {.rows = order, .columns = 1, .block = BLOCK}};
    struct onward_options options;
    onward_options_init(&options);
    options.subtask_count = 64; /* at most so many workers */
    options.step_count = argc > 2 ? atoi(argv[2]) : 30;
    options.wants_finish = true;
    if (onward_open(MPI_COMM_NULL, &options, &problem.ow) != ONWARD_OK) {
        fprintf(stderr, "solve: %s\n", onward_text(NULL));
        return 1;
    }
    struct onward *ow = problem.ow;
    onward_matrix_protect(ow, "a", ONWARD_DOUBLE, &problem.a);
    onward_matrix_protect(ow, "x", ONWARD_DOUBLE, &problem.x);
    onward_protect(ow, "eigenvalue", &problem.eigenvalue, ONWARD_DOUBLE, 1, (uint64_t[]){1},
                   ONWARD_REPLICATED);
    while ((verdict = onward_next(ow, &problem.role)) > ONWARD_DONE)
        if (verdict == ONWARD_STEP)
            onward_grid_run(ow, &problem.role, iterate, &problem);
        else if (problem.role.rank == 0)
            printf("smallest eigenvalue %.6e\n", problem.eigenvalue);
    free(problem.factors);
    free(problem.pivots);
    return onward_exit_code(onward_close(ow));
}
