/* empty.c - an MPI program that does nothing: what a start of mpirun costs at least.
 *
 *     mpirun -n N bench-empty
 *     mpirun -n N bench-empty meet     prints when all ranks had met, in milliseconds since 1970
 *     mpirun -n N bench-empty stay     as meet, and then takes steps until it is killed
 *     mpirun -n N bench-empty save DIR prints the seconds of a bare checkpoint in DIR, and those
 * from a request in the middle of a step to the end of its checkpoint */
#include <fcntl.h>
#include <limits.h>
#include <mpi.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "bench.h"

enum { SAVES = 5, FILE_BYTES = 4096, PAUSE_US = 5000 };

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

/* The steps resemble those of the task in bench/scale-lab: a pause, then a collective call. */
static void stay(void)
{
    meet();
    fflush(stdout);
    do
        usleep(PAUSE_US);
    while (MPI_Barrier(MPI_COMM_WORLD) == MPI_SUCCESS);
}

/* A file outlives a power loss only if its directory is synced, too. */
static void write_file(const char *directory, int rank, int number)
{
    static const char bytes[FILE_BYTES];
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/saved.%d.%d", directory, number, rank);
    int file = open(path, O_WRONLY | O_CREAT, 0666), parent = open(directory, O_RDONLY);
    if (write(file, bytes, sizeof bytes) != FILE_BYTES || fsync(file) != 0 || fsync(parent) != 0) {
        perror(path);
        MPI_Abort(MPI_COMM_WORLD, 1);
    }
    close(file);
    close(parent);
}

/* Each worker writes a shard. Rank 0 then writes the file that declares the shards complete. */
static void save(const char *directory, int rank, int number)
{
    if (rank > 0)
        write_file(directory, rank, number);
    MPI_Barrier(MPI_COMM_WORLD);
    if (rank == 0)
        write_file(directory, rank, number);
}

/* A request arrives halfway through a step's pause. The collective call of that step could carry
 * it to all ranks for free, and they save as soon as the step ends. */
static void time_saves(const char *directory)
{
    int rank;
    double saving_s[SAVES], asked_s[SAVES];
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    for (int i = 0; i < SAVES; i++) {
        MPI_Barrier(MPI_COMM_WORLD);
        usleep(PAUSE_US / 2);
        double request_s = bench_now_s();
        usleep(PAUSE_US / 2);
        MPI_Barrier(MPI_COMM_WORLD);
        double begin_s = bench_now_s();
        save(directory, rank, i);
        saving_s[i] = bench_now_s() - begin_s;
        asked_s[i] = bench_now_s() - request_s;
    }
    if (rank == 0)
        printf("%.6f %.6f\n", bench_median(saving_s, SAVES), bench_median(asked_s, SAVES));
}

int main(int argc, char **argv)
{
    MPI_Init(&argc, &argv);
    if (argc > 2)
        time_saves(argv[2]);
    else if (argc > 1 && !strcmp(argv[1], "stay"))
        stay();
    else if (argc > 1)
        meet();
    MPI_Finalize();
    return 0;
}
