/* crowd.c - many ranks that sleep, on sleeping_mpi.c. Each checks its state after every start.
 *
 *     crowd BYTES STEP_MS FILE      ends once FILE exists, and tells of long waits in the block
 *
 * Every third rank has the same state, which onward stores once. The others differ in size, too. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "onward_world.h"

int MPI_Init(int *argc, char ***argv);
int MPI_Finalize(void);
int PMPI_Comm_rank(int group, int *rank);

enum { STRIDE = 512, LONG_WAIT_MS = 100 };

static long now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int main(int argc, char **argv)
{
    int rank;
    if (argc != 4 || MPI_Init(&argc, &argv) != 0 || PMPI_Comm_rank(0, &rank) != 0)
        return 2;
    long seed = rank % 3 ? rank + 1 : 1, count = atol(argv[1]) / (long)sizeof(long) + seed,
         step_ms = atol(argv[2]);
    long *state = calloc((size_t)count, sizeof *state), step = 0;
    for (int ends = !state; !ends; step++) {
        long begin_ms = now_ms();
        ONWARD_STATE {
            ONWARD_KEEP(step);
            ONWARD_KEEP_ARRAY(state, count);
        }
        if (rank == 0 && now_ms() - begin_ms >= LONG_WAIT_MS)
            fprintf(stderr, "step %ld stood still for %ld ms\n", step, now_ms() - begin_ms);
        for (long i = 0; i < count; i += STRIDE) {
            if (state[i] != step * (seed + i))
                exit(3);
            state[i] += seed + i;
        }
        usleep((useconds_t)(step_ms - now_ms() % step_ms) *
               1000); /* The clock keeps the ranks together. */
        ends = access(argv[3], F_OK) == 0;
    }
    free(state);
    return MPI_Finalize() != 0 || step == 0;
}
