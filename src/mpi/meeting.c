/* meeting.c - see meeting.h. */
#include "mpi/meeting.h"

#include <stdlib.h>

#include "base/clock.h"
#include "mpi/transport_internal.h"

enum { SIZE_BITS = 24, EAGER_NS = 30000000 };

int meeting_begin(void)
{
    int provided, rank;
    MPI_Init_thread(NULL, NULL, MPI_THREAD_FUNNELED, &provided);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    return rank;
}

/* MPI_Wait would take a core from the programs for as long as they start. */
static void await(MPI_Request *request, void (*pause)(void *context), void *context)
{
    int64_t eager_until_ns = clock_ns() + EAGER_NS;
    int is_done = 0;
    while (MPI_Test(request, &is_done, MPI_STATUS_IGNORE) == MPI_SUCCESS && !is_done)
        if (clock_ns() > eager_until_ns)
            pause(context);
}

void meeting_share(void *bytes, size_t *size, void (*pause)(void *context), void *context)
{
    int rank;
    MPI_Request request;
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    struct {
        int64_t offer, has_bytes;
    } least = {*size > 0 ? (int64_t)rank << SIZE_BITS | (int64_t)*size : INT64_MAX, *size > 0};
    MPI_Iallreduce(MPI_IN_PLACE, &least, 2, MPI_INT64_T, MPI_MIN, MPI_COMM_WORLD, &request);
    await(&request, pause, context);
    if (least.has_bytes || least.offer == INT64_MAX)
        return;
    int root = (int)(least.offer >> SIZE_BITS), count = (int)(least.offer % (1 << SIZE_BITS));
    void *unused = *size > 0 && rank != root ? malloc((size_t)count) : NULL;
    if (*size > 0 && rank != root && !unused)
        MPI_Abort(MPI_COMM_WORLD, 1);
    MPI_Bcast(unused ? unused : bytes, count, MPI_BYTE, root, MPI_COMM_WORLD);
    if (*size == 0)
        *size = (size_t)count;
    free(unused);
}

void meeting_hand_over(struct transport *transport)
{
    transport->owns_mpi = true;
}
