/* field.c - a program with onward_world.h whose state lies on the GPU of its local rank. A slow
 * stream is still writing that state as each step ends. */
#include <cuda_runtime_api.h>
#include <mpi.h>
#include <onward_world.h>
#include <stdio.h>
#include <stdlib.h>

enum { STEPS = 12, CELLS = 1000, STALL_MS = 20 };

void gpu_double_stall(cudaStream_t stream, int ms);

static void check(cudaError_t error)
{
    if (error != cudaSuccess)
        MPI_Abort(MPI_COMM_WORLD, 3);
}

int main(int argc, char **argv)
{
    unsigned cells[CELLS] = {0}, *field, sum = 0;
    cudaStream_t stream;
    int rank;
    check(cudaSetDevice(atoi(getenv("OMPI_COMM_WORLD_LOCAL_RANK"))));
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    check(cudaStreamCreateWithFlags(&stream, cudaStreamNonBlocking));
    check(cudaMalloc((void **)&field, sizeof cells));
    check(cudaMemsetAsync(field, 0, sizeof cells, stream));
    for (int step = 0; step < STEPS; step++) {
        ONWARD_STATE {
            ONWARD_KEEP(step);
            ONWARD_KEEP_ARRAY(field, CELLS);
        }
        check(cudaMemcpyAsync(cells, field, sizeof cells, cudaMemcpyDefault, stream));
        for (int i = 0; i < CELLS; i++)
            sum = cells[i] = 31 * cells[i] + (unsigned)(i + rank + step);
        gpu_double_stall(stream, STALL_MS);
        check(cudaMemcpyAsync(field, cells, sizeof cells, cudaMemcpyDefault, stream));
        MPI_Allreduce(MPI_IN_PLACE, &sum, 1, MPI_UNSIGNED, MPI_SUM, MPI_COMM_WORLD);
    }
    if (rank == 0)
        printf("%u\n", sum);
    return MPI_Finalize();
}
