/* tally.c - a program with the block, whose rank 0 logs a number in each step.
 *
 *     tally LOG SLOW [INPUT]
 *
 * The steps are slow while the file SLOW exists. A rank fails in each step that finds no INPUT. */
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "onward_world.h"

enum { STEPS = 3000, SLOW_STEP_US = 200000 };

int main(int argc, char **argv)
{
    int rank;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    FILE *log = argc > 2 ? fopen(rank == 0 ? argv[1] : "/dev/null", "a") : NULL;
    if (!log)
        return 2;
    unsigned own = (unsigned)rank + 1, sum = 0;
    for (int step = 0; step < STEPS; step++) {
        ONWARD_STATE {
            ONWARD_KEEP(step);
            ONWARD_KEEP(own);
            ONWARD_KEEP(sum);
        }
        if (argc > 3 && access(argv[3], R_OK) != 0) {
            perror(argv[3]);
            exit(3);
        }
        own = own * 69069 + sum;
        if (step % 10 == 0)
            MPI_Allreduce(&own, &sum, 1, MPI_UNSIGNED, MPI_SUM, MPI_COMM_WORLD);
        fprintf(log, "%d %u\n", step, own);
        fflush(log);
        if (access(argv[2], F_OK) == 0)
            usleep(SLOW_STEP_US);
    }
    fclose(log);
    return MPI_Finalize();
}
