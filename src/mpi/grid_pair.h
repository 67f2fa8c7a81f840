/* grid_pair.h - two workers share a list of pieces of work, so that both finish at the same time.
 *
 * One worker claims pieces from the front of the list, and the other from the back. Each announces
 * its claims, and does not wait for an answer. Both may thus claim the pieces where they meet. */
#ifndef MPI_GRID_PAIR_H
#define MPI_GRID_PAIR_H

#include <mpi.h>
#include <stdbool.h>

/* The caller sets the first three fields, and zeroes the rest. */
struct grid_pair {
    MPI_Comm comm;
    int other; /* the rank of the other worker; -1: there is none */
    int piece_count;
    int claimed, heard; /* the claims of this worker, and the known claims of the other */
    bool is_lost;
};

/* Claims one more piece. Returns false if no piece is left, or after a loss. */
bool grid_pair_claim(struct grid_pair *pair);

/* Sets claims[k] to the number of pieces that worker k has claimed. Collective over all pairs of
 * the communicator. Returns ONWARD_OK or ONWARD_ERR_LOST. */
int grid_pair_end(struct grid_pair *pair, int *claims);

#endif
