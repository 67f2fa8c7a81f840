/* matrices HABIT - 20 steps, each of which adds the norm of a read-only matrix to a replicated sum.
 * The first worker prints each new grid, and the sum. The habits:
 *
 *     plain                  none
 *     square                 chooses grids that are exactly square
 *     writes                 changes the read-only matrix in step 13
 *     pdsyev, pdgemm, dgemm  pass that routine an illegal argument in step 13 */
#include <stdio.h>
#include <string.h>

#include "onward_scalapack.h"

double pdlange_(const char *norm, const int *m, const int *n, const double *a, const int *ia,
                const int *ja, const int *of_a, double *work, size_t);
void pdsyev_(const char *job, const char *half, const int *n, double *a, const int *ia,
             const int *ja, const int *of_a, double *values, double *z, const int *iz,
             const int *jz, const int *of_z, double *work, const int *work_count, int *info, size_t,
             size_t);
void pdgemm_(const char *, const char *, const int *m, const int *n, const int *k,
             const double *alpha, const double *a, const int *ia, const int *ja, const int *of_a,
             const double *b, const int *ib, const int *jb, const int *of_b, const double *beta,
             double *c, const int *ic, const int *jc, const int *of_c);
void dgemm_(const char *, const char *, const int *m, const int *n, const int *k,
            const double *alpha, const double *a, const int *lead_a, const double *b,
            const int *lead_b, const double *beta, double *c, const int *lead_c, size_t, size_t);

enum { ORDER = 50, BLOCK = 4, ODD_STEP = 13 };

static struct onward *ow;
static struct onward_role role;
static struct onward_matrix matrix = {.rows = ORDER, .columns = ORDER, .block = BLOCK};
static const char *habit;
static double sum, work[ORDER * ORDER];

static void square(void *context, int workers, int *rows, int *columns)
{
    (void)context;
    for (int side = 1; side * side <= workers; side++)
        *rows = *columns = side;
}

static void misbehave(const struct onward_local_matrix *a)
{
    const int one = 1, order = ORDER, negative = -1, *of_a = a->descriptor;
    int info;
    bool is_last = role.rank == role.size - 1;
    if (!strcmp(habit, "writes") && is_last)
        *(double *)a->data += 1;
    if (!strcmp(habit, "pdsyev")) /* Its check of the arguments is collective. */
        pdsyev_("N", "U", &order, work, &one, &one, of_a, work, work, &one, &one, of_a, work, &one,
                &info, 1, 1);
    if (!strcmp(habit, "pdgemm") && is_last)
        pdgemm_("N", "N", &negative, &one, &one, &sum, work, &one, &one, of_a, work, &one, &one,
                of_a, &sum, work, &one, &one, of_a);
    if (!strcmp(habit, "dgemm") && is_last)
        dgemm_("N", "N", &one, &negative, &one, &sum, work, &one, work, &one, &sum, work, &one, 1,
               1);
}

static void step(void *context, const struct onward_grid *grid)
{
    const int one = 1, order = ORDER;
    struct onward_local_matrix a = onward_matrix_part(ow, &matrix, grid);
    (void)context;
    if (role.changed && role.rank == 0)
        printf("%dx%d\n", grid->rows, grid->columns);
    fflush(stdout);
    for (int j = 0; j < a.columns && role.step == 0; j++)
        for (int i = 0; i < a.rows; i++) /* Column c of the matrix holds c + 1. */
            ((double *)a.data)[j * a.rows + i] +=
                (j / BLOCK * grid->columns + grid->column) * BLOCK + j % BLOCK + 1;
    if (role.step == ODD_STEP)
        misbehave(&a);
    sum += pdlange_("I", &order, &order, a.data, &one, &one, a.descriptor, work, 1);
}

int main(int argc, char **argv)
{
    int verdict;
    struct onward_options options;
    onward_options_init(&options);
    options.subtask_count = 64;
    options.step_count = 20;
    options.wants_finish = true;
    if (argc != 2 || onward_open(MPI_COMM_NULL, &options, &ow) != ONWARD_OK)
        return 2;
    habit = argv[1];
    onward_matrix_read_only(ow, "a", ONWARD_DOUBLE, &matrix);
    onward_protect(ow, "sum", &sum, ONWARD_DOUBLE, 1, (uint64_t[]){1}, ONWARD_REPLICATED);
    if (!strcmp(habit, "square"))
        onward_grid_choose(ow, square, NULL);
    while ((verdict = onward_next(ow, &role)) > ONWARD_DONE)
        if (verdict == ONWARD_STEP)
            onward_grid_run(ow, &role, step, NULL);
        else if (role.rank == 0)
            printf("sum %.0f\n", sum);
    return onward_exit_code(onward_close(ow));
}
