/* sleeping_mpi.c - as much of MPICH's ABI as the block needs, for ranks that send no messages.
 *
 * The ranks of a real MPI spin in their start, so a few cores cannot hold a thousand of them. */
#include <stdlib.h>
#include <string.h>

int MPIR_Dup_fn; /* The block knows MPICH by this name. */

static int read_number(const char *name, int *number)
{
    const char *text = getenv(name);
    *number = text ? atoi(text) : 0;
    return !text;
}

int MPI_Init(int *argc, char ***argv)
{
    return 0;
}

int MPI_Finalize(void)
{
    return 0;
}

int PMPI_Comm_rank(int group, int *rank)
{
    return read_number("PMI_RANK", rank);
}

int PMPI_Comm_size(int group, int *size)
{
    return read_number("PMI_SIZE", size);
}

/* Each rank agrees with itself. */
int PMPI_Allreduce(const long long *own, long long *all, int count, int type, int operation,
                   int group)
{
    memcpy(all, own, (size_t)count * sizeof *own);
    return 0;
}
