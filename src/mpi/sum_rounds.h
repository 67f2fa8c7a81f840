/* sum_rounds.h - turns the partial sums of all workers into the total on each, by the rounds of
 * sumplan.h. */
#ifndef MPI_SUM_ROUNDS_H
#define MPI_SUM_ROUNDS_H

#include "core/sumplan.h"
#include "mpi/sum_messages.h"

/* How much memory this worker needs for the slices that it receives. */
size_t sum_rounds_scratch_bytes(const struct sumplan *plan, uint32_t rank);

/* Collective. partials has one vector for each node of the worker's sumtree_cover, or of the covers
 * of its pieces in their order. They are only read, so they outlast a loss. Returns what
 * sum_messages_wait does. */
int sum_rounds_run(const struct sumplan *plan, uint32_t rank, struct sum_messages *messages,
                   void *const *partials, void *scratch, void *total);

#endif
