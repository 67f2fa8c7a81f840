/* team_calls.c - see team_calls.h. */
#include "mpi/team_calls.h"

#include <stdlib.h>

/* MPI counts in an int. A collective call advances by one round in each test, so some tests precede
 * each pause. */
enum { PIECE_BYTES = 1 << 30, TESTS_IN_A_ROW = 4, TRANSFER_TAG = 7 };

static bool await(const struct team *team, MPI_Request *request, uint32_t tests_in_a_row)
{
    for (uint32_t turn = 0;; turn++) {
        int is_done = 0;
        for (uint32_t i = 0; i < tests_in_a_row && !is_done; i++)
            if (MPI_Test(request, &is_done, MPI_STATUS_IGNORE) != MPI_SUCCESS)
                return false;
        if (is_done || !team->pause(team->context, turn))
            return is_done;
    }
}

bool team_max(const struct team *team, int64_t *values, int count)
{
    MPI_Request request;
    return MPI_Iallreduce(MPI_IN_PLACE, values, count, MPI_INT64_T, MPI_MAX, team->comm,
                          &request) == MPI_SUCCESS &&
           await(team, &request, TESTS_IN_A_ROW);
}

bool team_gather_all(const struct team *team, const void *own, int size, void *all)
{
    MPI_Request request;
    return MPI_Iallgather(own, size, MPI_BYTE, all, size, MPI_BYTE, team->comm, &request) ==
               MPI_SUCCESS &&
           await(team, &request, TESTS_IN_A_ROW);
}

static int begin_piece(const struct team *team, const struct team_transfer *transfer, uint64_t at,
                       MPI_Request *request)
{
    char *bytes = (char *)transfer->bytes + at;
    int size = transfer->size - at < PIECE_BYTES ? (int)(transfer->size - at) : PIECE_BYTES;
    return transfer->sends
               ? MPI_Isend(bytes, size, MPI_BYTE, transfer->peer, TRANSFER_TAG, team->comm, request)
               : MPI_Irecv(bytes, size, MPI_BYTE, transfer->peer, TRANSFER_TAG, team->comm,
                           request);
}

/* Bytes move only while MPI is called, so this wait hardly pauses. */
bool team_exchange(const struct team *team, const struct team_transfer *transfers, size_t count)
{
    size_t most = count, begun = 0;
    for (size_t i = 0; i < count; i++)
        most += transfers[i].size / PIECE_BYTES;
    MPI_Request *requests = calloc(most + 1, sizeof(MPI_Request));
    bool is_well = requests != NULL;
    for (size_t i = 0; is_well && i < count; i++)
        for (uint64_t at = 0; is_well && at < transfers[i].size; at += PIECE_BYTES)
            is_well = begin_piece(team, &transfers[i], at, &requests[begun++]) == MPI_SUCCESS;
    for (size_t i = 0; is_well && i < begun; i++)
        is_well = await(team, &requests[i], 1000 * TESTS_IN_A_ROW);
    free(requests);
    return is_well;
}
