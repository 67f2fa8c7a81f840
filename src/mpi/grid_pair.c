/* grid_pair.c - see grid_pair.h. A claim is an empty message, which Open MPI sends eagerly. */
#include "mpi/grid_pair.h"

#include "base/error.h"

/* A probe that finds nothing lets MPI take in new messages. Only the next probe sees them. */
enum { CLAIM_TAG = 1, EMPTY_PROBES = 2 };

static void check(struct grid_pair *pair, int code)
{
    pair->is_lost |= code != MPI_SUCCESS;
}

static void hear_claim(struct grid_pair *pair)
{
    check(pair, MPI_Recv(NULL, 0, MPI_BYTE, pair->other, CLAIM_TAG, pair->comm, MPI_STATUS_IGNORE));
    pair->heard++;
}

static void hear_arrived_claims(struct grid_pair *pair)
{
    for (int empty = 0; empty < EMPTY_PROBES && !pair->is_lost;) {
        int has_arrived = 0;
        check(pair,
              MPI_Iprobe(pair->other, CLAIM_TAG, pair->comm, &has_arrived, MPI_STATUS_IGNORE));
        if (has_arrived && !pair->is_lost)
            hear_claim(pair);
        empty = has_arrived ? 0 : empty + 1;
    }
}

bool grid_pair_claim(struct grid_pair *pair)
{
    if (pair->other >= 0)
        hear_arrived_claims(pair);
    if (pair->is_lost || pair->claimed + pair->heard >= pair->piece_count)
        return false;
    if (pair->other >= 0)
        check(pair, MPI_Send(NULL, 0, MPI_BYTE, pair->other, CLAIM_TAG, pair->comm));
    pair->claimed++;
    return !pair->is_lost;
}

int grid_pair_end(struct grid_pair *pair, int *claims)
{
    if (!pair->is_lost)
        check(pair, MPI_Allgather(&pair->claimed, 1, MPI_INT, claims, 1, MPI_INT, pair->comm));
    while (!pair->is_lost && pair->other >= 0 && pair->heard < claims[pair->other])
        hear_claim(pair);
    return pair->is_lost ? ONWARD_ERR_LOST : ONWARD_OK;
}
