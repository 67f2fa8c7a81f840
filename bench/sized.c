/* sized.c - the compiled programs of bench/sizes-lab: with BLOCK the block, and else a sharded
 * array.
 *
 *     sized TOTAL_MB SETUP_S FILE
 *
 * Each step changes every page, and sleeps. Rank 0 then appends "STEP TIME" to FILE. */
#include <mpi.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#ifdef BLOCK
#include "onward_world.h"
#else
#include "onward.h"
#endif

enum { STEP_US = 200000, PAGE_NUMBERS = 512 };

static void compute(double *numbers, uint64_t count, MPI_Comm comm, int rank, long step,
                    const char *path)
{
    struct timespec now;
    for (uint64_t i = 0; i < count; i += PAGE_NUMBERS)
        numbers[i] += rank + 1;
    usleep(STEP_US);
    FILE *file = MPI_Barrier(comm) == MPI_SUCCESS && rank == 0 ? fopen(path, "a") : NULL;
    if (!file)
        return;
    clock_gettime(CLOCK_REALTIME, &now);
    fprintf(file, "%ld %lld.%09ld\n", step, (long long)now.tv_sec, now.tv_nsec);
    fclose(file);
}

#ifdef BLOCK
static int run(uint64_t total, unsigned setup_s, const char *path)
{
    int rank, ranks;
    MPI_Init(NULL, NULL);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &ranks);
    uint64_t count = total / (uint64_t)ranks;
    double *numbers = calloc(count, sizeof *numbers);
    sleep(setup_s);
    for (long step = 1; numbers; step++) {
        ONWARD_STATE {
            ONWARD_KEEP(step);
            ONWARD_KEEP_ARRAY(numbers, count);
        }
        compute(numbers, count, MPI_COMM_WORLD, rank, step, path);
    }
    return 1;
}
#else
static int lay_out(void *total, const struct onward_role *role, struct onward_slab *slab)
{
    onward_slab_block(slab, 0, *(const uint64_t *)total, role->rank, role->size);
    return 1;
}

static int run(uint64_t total, unsigned setup_s, const char *path)
{
    struct onward_options options;
    struct onward_role role;
    struct onward *ow;
    uint64_t count;
    int array;
    onward_options_init(&options);
    options.subtask_count = 64;
    options.step_count = 1000000;
    if (onward_open(MPI_COMM_NULL, &options, &ow) != ONWARD_OK)
        return 1;
    onward_shard(ow, "numbers", ONWARD_DOUBLE, 1, &total, lay_out, &total, &array);
    sleep(setup_s);
    while (onward_next(ow, &role) == ONWARD_STEP) {
        double *numbers = onward_part(ow, array, &count);
        compute(numbers, count, role.comm, role.rank, (long)role.step + 1, path);
    }
    return onward_exit_code(onward_close(ow));
}
#endif

int main(int argc, char **argv)
{
    return argc == 4 ? run(strtoull(argv[1], NULL, 10) * 1000000 / sizeof(double),
                           (unsigned)strtoul(argv[2], NULL, 10), argv[3])
                     : 2;
}
