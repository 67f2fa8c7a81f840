/* empty.c - an MPI program that does nothing: what a start of mpirun costs at least.
 *
 *     mpirun -n N bench-empty
 *     mpirun -n N bench-empty meet     prints when all ranks had met, in milliseconds since 1970 */
#include <mpi.h>
#include <stdio.h>
#include <time.h>

static void meet(void)
{
    int rank;
    struct timespec now;
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Barrier(MPI_COMM_WORLD);
    clock_gettime(CLOCK_REALTIME, &now);
    if (rank == 0)
        printf("%lld\n", now.tv_sec * 1000LL + now.tv_nsec / 1000000);
}

int main(int argc, char **argv)
{
    MPI_Init(&argc, &argv);
    if (argc > 1)
        meet();
    MPI_Finalize();
    return 0;
}
