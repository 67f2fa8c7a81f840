/* placed.c - prints one line about the place of each rank: its cores, variables, directory, input
 * and arguments. With the arguments `abort N`, the last rank calls MPI_Abort instead.
 *
 * Built with WITH_ONWARD, each worker prints that line whenever the lineup has changed, and the
 * program steps on until the file of its first argument exists. */
#include <mpi.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#ifdef WITH_ONWARD
#include "onward.h"
#endif

static const char *variable(const char *name)
{
    const char *value = getenv(name);
    return value ? value : "-";
}

static long count_input(void)
{
    long bytes = 0;
    while (getchar() != EOF)
        bytes++;
    return bytes;
}

static void print_place(int rank, int size, long input, char **arguments)
{
    cpu_set_t cpus;
    char directory[4096];
    if (sched_getaffinity(0, sizeof cpus, &cpus) != 0 || !getcwd(directory, sizeof directory))
        exit(1);
    printf("rank %d of %d cpus", rank, size);
    for (size_t i = 0; i < CPU_SETSIZE; i++)
        if (CPU_ISSET(i, &cpus))
            printf(",%zu", i);
    printf(" threads %s A %s B %s input %ld in %s with", variable("OMP_NUM_THREADS"), variable("A"),
           variable("B"), input, strrchr(directory, '/'));
    for (; *arguments; arguments++)
        printf(" <%s>", *arguments);
}

#ifdef WITH_ONWARD
int main(int argc, char **argv)
{
    static double state;
    struct onward_options options;
    struct onward_role role;
    struct onward *ow;
    long input = count_input();
    onward_options_init(&options);
    options.subtask_count = 4;
    options.step_count = 100;
    if (onward_open(MPI_COMM_NULL, &options, &ow) != ONWARD_OK)
        return 1;
    onward_protect(ow, "state", &state, ONWARD_DOUBLE, 1, (uint64_t[]){1}, ONWARD_REPLICATED);
    while (onward_next(ow, &role) == ONWARD_STEP) {
        if (role.changed) {
            print_place(role.rank, role.size, input, argv + argc);
            printf(" epoch %ld\n", (long)role.epoch);
            fflush(stdout);
        }
        if (argc > 1 && access(argv[1], F_OK) != 0)
            usleep(500000);
        MPI_Barrier(role.comm);
    }
    return onward_exit_code(onward_close(ow));
}
#else
int main(int argc, char **argv)
{
    int rank, size, has_number, *number;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    MPI_Comm_get_attr(MPI_COMM_WORLD, MPI_APPNUM, &number, &has_number);
    if (argc == 3 && !strcmp(argv[1], "abort") && rank == size - 1)
        MPI_Abort(MPI_COMM_WORLD, atoi(argv[2]));
    MPI_Barrier(MPI_COMM_WORLD);
    print_place(rank, size, count_input(), argv + 1);
    printf(" as program %d\n", has_number ? *number : -1);
    return MPI_Finalize();
}
#endif
