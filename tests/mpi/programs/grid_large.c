/* grid_large.c - two processes gather and exchange more doubles than an int counts.
 * The large part of each buffer is the same few megabytes, mapped over and over. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "mpi/grid.h"

enum { LENGTH = 1 << 19, RUNS = (1 << 12) + 1 };

static void expect(bool is_true, const char *what)
{
    if (is_true)
        return;
    fprintf(stderr, "grid_large: expected %s\n", what);
    exit(1);
}

/* Returns room for RUNS + 1 runs. Only the last two have memory of their own. */
static double *map_runs(void)
{
    size_t bytes = LENGTH * sizeof(double);
    int access = PROT_READ | PROT_WRITE, fd = memfd_create("runs", 0);
    double *all = mmap(NULL, (RUNS + 1) * bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    expect(all != MAP_FAILED && ftruncate(fd, (off_t)(3 * bytes)) == 0, "address space");
    for (size_t run = 0; run <= RUNS; run++) {
        off_t at = run + 2 > RUNS ? (off_t)((run + 2 - RUNS) * bytes) : 0;
        int flags = MAP_SHARED | MAP_FIXED | MAP_POPULATE;
        expect(mmap(all + run * LENGTH, bytes, access, flags, fd, at) != MAP_FAILED, "a mapping");
    }
    close(fd);
    return all;
}

/* Rank 0 has all runs but the last. */
static void gather(int rank, double *values)
{
    double *border = values + (size_t)RUNS * LENGTH - 1;
    border[rank] = rank + 1;
    int code = grid_gather(MPI_COMM_WORLD, &(struct grid_runs){values, LENGTH, (int[]){RUNS, 1}});
    expect(code == ONWARD_OK && (int)border[0] == 1 && (int)border[1] == 2, "both gathered parts");
}

/* Rank 0 sends to rank 1, which counts in runs of another length. */
static void exchange(int rank, double *values)
{
    double unused, *last = values + (size_t)RUNS * LENGTH - 1;
    const struct grid_runs none = {&unused, 0, (int[]){1, 1}};
    const struct grid_runs send = {values, RUNS, (int[]){0, LENGTH}};
    const struct grid_runs receive = {values, LENGTH, (int[]){RUNS, 0}};
    *last = rank + 3;
    int code = grid_exchange(MPI_COMM_WORLD, rank ? &none : &send, rank ? &receive : &none);
    expect(code == ONWARD_OK && (int)*last == 3, "the last number of the exchange");
}

int main(int argc, char **argv)
{
    int rank;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    double *values = map_runs();
    gather(rank, values);
    exchange(rank, values);
    return MPI_Finalize();
}
