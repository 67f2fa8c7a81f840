/* regression.c - fits a line by gradient descent. Rank 0 reads the points, and broadcasts them.
 *
 *     regression INPUT       INPUT has the steps, the number of points, and x and y of each point
 *
 * The steps are slow while a file `slow' exists, so that a test can fail its nodes meanwhile. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "onward.h"

enum { SHARES = 8 };

static int steps, count;
static double (*points)[2];

static void read_input(const char *path)
{
    FILE *file = fopen(path, "r");
    if (!file || fscanf(file, "%d %d", &steps, &count) != 2)
        MPI_Abort(MPI_COMM_WORLD, 2);
    points = malloc((size_t)count * sizeof *points);
    for (int i = 0; i < count; i++)
        if (fscanf(file, "%lf %lf", &points[i][0], &points[i][1]) != 2)
            MPI_Abort(MPI_COMM_WORLD, 2);
    fclose(file);
}

static void find_gradient(int share, const double line[2], double gradient[2])
{
    gradient[0] = gradient[1] = 0;
    for (int i = share; i < count; i += SHARES) {
        double error = line[0] * points[i][0] + line[1] - points[i][1];
        gradient[0] += error * points[i][0] / count;
        gradient[1] += error / count;
    }
}

int main(int argc, char **argv)
{
    int rank, size, verdict;
    double line[2] = {0, 0}, part[2], total[2];
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    if (rank == 0) {
        printf("regression on %d processes\n", size);
        read_input(argv[1]);
    }
    MPI_Bcast(&steps, 1, MPI_INT, 0, MPI_COMM_WORLD);
    MPI_Bcast(&count, 1, MPI_INT, 0, MPI_COMM_WORLD);
    if (rank != 0)
        points = malloc((size_t)count * sizeof *points);
    MPI_Bcast(points, 2 * count, MPI_DOUBLE, 0, MPI_COMM_WORLD);

    struct onward_options options;
    struct onward_role role;
    struct onward *ow;
    onward_options_init(&options);
    options.subtask_count = SHARES;
    options.step_count = steps;
    options.wants_finish = true;
    if (onward_open(MPI_COMM_WORLD, &options, &ow) != ONWARD_OK)
        return fprintf(stderr, "%s\n", onward_text(NULL)), 1;
    onward_protect(ow, "line", line, ONWARD_DOUBLE, 1, (uint64_t[]){2}, ONWARD_REPLICATED);
    while ((verdict = onward_next(ow, &role)) == ONWARD_STEP) {
        usleep(access("slow", F_OK) == 0 ? 200000 : 0);
        onward_sum_begin(ow, ONWARD_DOUBLE, 2);
        for (uint32_t share = role.first; share < role.first + role.count; share++) {
            find_gradient((int)share, line, part);
            onward_sum_add(ow, share, part);
        }
        onward_sum_end(ow, total);
        for (int i = 0; i < 2; i++)
            line[i] -= 0.001 * total[i];
    }
    if (verdict == ONWARD_FINISH && role.rank == 0)
        printf("result %.17g %.17g\n", line[0], line[1]);
    int status = onward_exit_code(onward_close(ow));
    free(points);
    MPI_Finalize();
    return status;
}
