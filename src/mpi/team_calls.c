/* team_calls.c - see team_calls.h. */
#include "mpi/team_calls.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"

/* MPI counts in an int. A collective call advances by one round in each test, so some tests precede
 * each pause. */
enum { PIECE_BYTES = 1 << 30, TESTS_IN_A_ROW = 4, TRANSFER_TAG = 7, BRIEF_PAUSE_NS = 100000 };

bool team_pause_briefly(void *context, uint32_t turn)
{
    (void)context;
    (void)turn;
    sleep_ns(BRIEF_PAUSE_NS);
    return true;
}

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

static bool exchange(const struct team *team, const struct team_transfer *transfers, size_t count,
                     uint32_t tests_in_a_row)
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
        is_well = await(team, &requests[i], tests_in_a_row);
    free(requests);
    return is_well;
}

/* Bytes move only while MPI is called, so this wait hardly pauses. */
bool team_exchange(const struct team *team, const struct team_transfer *transfers, size_t count)
{
    return exchange(team, transfers, count, 1000 * TESTS_IN_A_ROW);
}

/* Open MPI's MPI_Iallgather connects every rank to every other. In Bruck's algorithm, each round
 * doubles the entries that a rank has, from its own onward. A run of entries may wrap around. */
bool team_gather_all(const struct team *team, const void *own, int size, void *all)
{
    int rank, ranks;
    uint64_t bytes = (uint64_t)size;
    if (MPI_Comm_rank(team->comm, &rank) != MPI_SUCCESS ||
        MPI_Comm_size(team->comm, &ranks) != MPI_SUCCESS)
        return false;
    memcpy((char *)all + (uint64_t)rank * bytes, own, bytes);
    for (int held = 1; held < ranks; held *= 2) {
        struct team_transfer transfers[4];
        int count = held < ranks - held ? held : ranks - held;
        for (int sends = 0; sends < 2; sends++) {
            int peer = (sends ? rank + ranks - held : rank + held) % ranks,
                first = sends ? rank : peer;
            int wrapped = first + count > ranks ? first + count - ranks : 0;
            transfers[2 * sends] =
                (struct team_transfer){peer, sends, (char *)all + (uint64_t)first * bytes,
                                       (uint64_t)(count - wrapped) * bytes};
            transfers[2 * sends + 1] =
                (struct team_transfer){peer, sends, all, (uint64_t)wrapped * bytes};
        }
        if (!exchange(team, transfers, 4, TESTS_IN_A_ROW))
            return false;
    }
    return true;
}
