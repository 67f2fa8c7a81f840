/* sum_exchange.h - the canonical sum: partial sums along the tree, and their exchange by slices.
 *
 * Each worker folds its contributions into the maximal subtrees of its range (sumtree_cover).
 * sum_rounds.h adds those of all workers. */
#ifndef MPI_SUM_EXCHANGE_H
#define MPI_SUM_EXCHANGE_H

#include <mpi.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "sum_messages.h"

struct sum;

/* is_crowded: there are more workers here than cores. Then one that waits sleeps. */
void sum_expect_crowd(struct sum *sum, bool is_crowded);
struct sum *sum_create(struct sum_watcher watcher);
void sum_destroy(struct sum *sum);

/* Begins over subtasks [first, first+count) of subtask_count. is_double: else float. Local.
 * Returns enum onward_error (MEMORY). Vectors are kept for the next sum of the same size. */
int sum_begin(struct sum *sum, int is_double, size_t length, uint32_t subtask_count, uint32_t first,
              uint32_t count);
/* Where the next contribution goes; NULL when all are added or memory is short. */
void *sum_buffer(struct sum *sum);
/* Adds the next contribution, which must be that of `subtask`. */
int sum_add(struct sum *sum, uint32_t subtask, const void *contribution);
/* The partial sums that sum_end is about to send, in order; NULL behind the last one. *bytes: the
 * size of each. */
const void *sum_partial(const struct sum *sum, uint32_t index, size_t *bytes);
/* The size of a contribution to the sum that was begun; 0: none was. */
size_t sum_bytes(const struct sum *sum);
/* Whether a sum was begun, and neither ended nor forgotten; and the subtask whose contribution is
 * next, first + count when all are added. */
bool sum_is_open(const struct sum *sum);
uint32_t sum_next(const struct sum *sum);
/* Collective over comm, whose ranks own the subtasks by lineup_split. Writes the total. place: the
 * same on all ranks, and another one than for other sums: ranks that end different sums wait for
 * each other, instead of taking each other's numbers. */
int sum_end(struct sum *sum, MPI_Comm comm, uint64_t place, void *total);
/* Waits until all ranks of comm have come to this place. Collective. */
int sum_meet(struct sum *sum, MPI_Comm comm, uint64_t place);
/* Forgets what was begun. */
void sum_cancel(struct sum *sum);

#endif
