/* loss.c - the floor of rung 1: a bare ULFM program that loses a process and forms its
 * communicator again, as little as can be: revoke, shrink, agree, split.
 *
 *     mpirun --with-ft ulfm -n W+1 bench-loss [COUNT]    prints "loss SECONDS" for each of COUNT
 * losses
 *     mpirun --with-ft ulfm -n W+1 bench-loss stay       prints that for each loss that others
 * cause
 *
 * Rank 0 stands apart as a controller would (its part of the split is its own). Time runs on the
 * first worker, from the end of the last allreduce that succeeded to the begin of the next, as
 * onward's stall_s does. The victim is the last living rank. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bench.h"
#include "mpi/ulfm.h"

enum { STEPS = 40, LENGTH = 1000, STAY_PAUSE_US = 5000 };

static float data[LENGTH], total[LENGTH];

static double recover(MPI_Comm *control, MPI_Comm *team, double last_s)
{
    MPI_Comm shrunk, split;
    int flag = 1, rank;
    if (*team != MPI_COMM_NULL)
        ulfm_revoke(*team);
    ulfm_revoke(*control);
    if (ulfm_shrink(*control, &shrunk) != MPI_SUCCESS)
        return -1;
    MPI_Comm_rank(shrunk, &rank);
    MPI_Comm_split(shrunk, rank == 0 ? MPI_UNDEFINED : 0, rank, &split);
    ulfm_agree(shrunk, &flag);
    *control = shrunk;
    *team = split;
    return bench_now_s() - last_s;
}

static double work(MPI_Comm *control, MPI_Comm *team, int victim)
{
    double last_s = bench_now_s();
    for (int step = 0; step < STEPS; step++) {
        if (step == STEPS / 2 && victim)
            kill(getpid(), SIGKILL);
        for (int i = 0; i < LENGTH; i++)
            data[i] = data[i] * 0.5f + 1.0f;
        if (MPI_Allreduce(data, total, LENGTH, MPI_FLOAT, MPI_SUM, *team) != MPI_SUCCESS)
            return recover(control, team, last_s);
        last_s = bench_now_s();
    }
    return -1;
}

static double stand_apart(MPI_Comm *control, MPI_Comm *team)
{
    int flag;
    while (!ulfm_is_revoked(*control) && ulfm_failed_count(*control) == 0)
        MPI_Iprobe(MPI_ANY_SOURCE, 0, *control, &flag, MPI_STATUS_IGNORE);
    return recover(control, team, 0);
}

/* Each rank has a connection to every other, whose end shows a crashed host without mpirun. */
static void stay(MPI_Comm control, MPI_Comm team, int rank, int size)
{
    char *bytes = calloc(2, (size_t)size);
    MPI_Alltoall(bytes, 1, MPI_CHAR, bytes + size, 1, MPI_CHAR, control);
    free(bytes);
    for (double loss_s = 0; loss_s >= 0;) {
        double last_s = bench_now_s();
        if (rank == 1) {
            printf("loss %.6f\n", loss_s);
            fflush(stdout);
        }
        while (rank > 0 && usleep(STAY_PAUSE_US) == 0 &&
               MPI_Allreduce(data, total, LENGTH, MPI_FLOAT, MPI_SUM, team) == MPI_SUCCESS)
            last_s = bench_now_s();
        loss_s = rank == 0 ? stand_apart(&control, &team) : recover(&control, &team, last_s);
    }
}

int main(int argc, char **argv)
{
    int rank, size, count = argc > 1 ? atoi(argv[1]) : 1;
    MPI_Comm control, team;
    signal(SIGPIPE, SIG_IGN); /* Open MPI may write to the socket of the victim. */
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    MPI_Comm_set_errhandler(MPI_COMM_WORLD, MPI_ERRORS_RETURN);
    MPI_Comm_dup(MPI_COMM_WORLD, &control);
    MPI_Comm_split(control, rank == 0 ? MPI_UNDEFINED : 0, rank, &team);
    if (argc > 1 && !strcmp(argv[1], "stay"))
        stay(control, team, rank, size);
    for (int victim = size - 1; victim >= size - count; victim--) {
        double loss_s =
            rank == 0 ? stand_apart(&control, &team) : work(&control, &team, rank == victim);
        if (rank == 1)
            printf("loss %.6f\n", loss_s);
    }
    fflush(stdout);
    usleep(100000);
    _exit(0);
}
