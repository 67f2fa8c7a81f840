/* A program with the block of 0.6, whose ranks have state of different and changing sizes. Prints
 * the total of then. */
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "onward_world.h"

int main(int argc, char **argv)
{
    int rank, count = 0;
    long *values = NULL, sum = 0, total;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    for (int step = 0; step < 300; step++) {
        ONWARD_STATE {
            ONWARD_KEEP(step, count);
            if (onward_world_loads())
                values = realloc(values, (count + 1) * sizeof *values);
            ONWARD_KEEP_ARRAY(values, count);
        }
        if (step % (rank + 2) == 0) {
            values = realloc(values, (count + 1) * sizeof *values);
            values[count++] = step;
        }
        for (int i = 0; i < count; i++)
            values[i] = (values[i] * 31 + rank) % 10007;
        MPI_Barrier(MPI_COMM_WORLD);
        usleep(10000);
    }
    for (int i = 0; i < count; i++)
        sum += values[i];
    MPI_Reduce(&sum, &total, 1, MPI_LONG, MPI_SUM, 0, MPI_COMM_WORLD);
    if (rank == 0)
        printf("total %ld\n", total);
    return MPI_Finalize();
}
