/* heavy.c - fixed ranks that sleep, each with its own state, which it checks after every start.
 *
 *     heavy BYTES FILE        runs until FILE exists; FILE.held keeps it within a step */
#include <limits.h>
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "onward_world.h"

enum { STEP_US = 200000 };

static void check(const long *state, size_t count, int rank, long step)
{
    char host[64] = "";
    gethostname(host, sizeof host - 1);
    srandom((unsigned)rank + 1);
    for (size_t i = 0; i < count; i++)
        if (state[i] != (step > 0 ? random() : 0))
            MPI_Abort(MPI_COMM_WORLD, 3);
    fprintf(stderr, "rank %d runs on %s from step %ld\n", rank, host, step);
}

static void hold(const char *file)
{
    char held[PATH_MAX];
    snprintf(held, sizeof held, "%s.held", file);
    for (int turn = 0; access(held, F_OK) == 0; turn++) {
        if (turn == 0)
            fputs("held\n", stderr);
        usleep(STEP_US);
    }
}

int main(int argc, char **argv)
{
    int rank, is_checked = 0, ends = 0;
    size_t count = argc == 3 ? strtoul(argv[1], NULL, 10) / sizeof(long) : 0;
    long *state = count > 0 ? calloc(count, sizeof *state) : NULL;
    if (!state)
        return 2;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    for (long step = 0; !ends; step++) {
        ONWARD_STATE {
            ONWARD_KEEP(step);
            ONWARD_KEEP_ARRAY(state, count);
        }
        if (!is_checked)
            check(state, count, rank, step);
        is_checked = 1;
        srandom((unsigned)rank + 1);
        for (size_t i = 0; step == 0 && i < count; i++)
            state[i] = random();
        usleep(STEP_US);
        if (rank == 0)
            hold(argv[2]);
        ends = access(argv[2], F_OK) == 0;
        MPI_Allreduce(MPI_IN_PLACE, &ends, 1, MPI_INT, MPI_MAX, MPI_COMM_WORLD);
    }
    MPI_Finalize();
    free(state);
    return 0;
}
