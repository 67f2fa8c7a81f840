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

#include "base/pages.h"
#include "core/salvage.h"
#include "mpi/sum_messages.h"

struct sum;

/* is_crowded means that this host has more workers than cores. A waiting worker then sleeps. */
void sum_expect_crowd(struct sum *sum, bool is_crowded);
/* While is_long is set, a waiting worker sleeps on any host. */
void sum_expect_long_wait(struct sum *sum, bool is_long);
/* From now on sum_end is collective over these ranks alone, of which this one is ranks[index]. NULL
 * means all ranks. ranks[i] has the subtasks from bounds[i] to before bounds[i + 1], or its part of
 * lineup_split if bounds is NULL. The lists are not copied. */
void sum_confine(struct sum *sum, const int *ranks, const uint32_t *bounds, uint32_t count,
                 uint32_t index);
struct sum *sum_create(struct sum_watcher watcher);
void sum_destroy(struct sum *sum);
/* Keeps the buffers in files that another process can map. Call this before the first sum. */
void sum_make_mappable(struct sum *sum);
/* Returns the file of the buffer that contains `address`, or a zeroed struct. */
struct pages_file sum_find_file(const struct sum *sum, const void *address);

/* Begins a sum of doubles or floats over subtasks [first, first+count). Not collective. Returns
 * ONWARD_ERR_ARGUMENT if length is too large. Sums of the same size reuse the vectors. */
int sum_begin(struct sum *sum, int is_double, size_t length, uint32_t subtask_count, uint32_t first,
              uint32_t count);
/* Returns the ranges that were added since sum_begin. They outlast sum_cancel and a failed sum_end.
 */
struct salvage_holding sum_holding(const struct sum *sum);
/* Opens the sum again for a further range of this worker's pieces, and keeps all that was added.
 * sum_end then adds up the pieces. The list is not copied. */
void sum_go_on(struct sum *sum, uint32_t first, uint32_t count, const struct salvage_piece *pieces,
               uint32_t piece_count);
/* Where the next contribution goes; NULL when all are added or memory is short. */
void *sum_buffer(struct sum *sum);
/* Returns how many of the worker's subtasks from `subtask` on form one node of the tree: from 1 up
 * to `most`. */
uint32_t sum_span(const struct sum *sum, uint32_t subtask, uint32_t most);
/* Adds the next contribution, which must begin at `subtask`. It is the sum of `span` subtasks, a
 * number that sum_span has given. */
int sum_add(struct sum *sum, uint32_t subtask, uint32_t span, const void *contribution);
/* Returns a partial sum that sum_end will send or add, or NULL if index is past the last. *bytes is
 * the size of each partial sum. */
const void *sum_partial(const struct sum *sum, uint32_t index, size_t *bytes);
/* Returns the size of one contribution to the open sum, or 0 if no sum was begun. */
size_t sum_bytes(const struct sum *sum);
/* A sum is open from its beginning until it is ended or forgotten. sum_next returns the next
 * subtask to add, or first + count when all are added. */
bool sum_is_open(const struct sum *sum);
uint32_t sum_next(const struct sum *sum);
/* Collective over comm, whose ranks own the subtasks as in sum_confine. Writes the total. `place`
 * must be equal on all ranks and unique to this sum. Ranks that end different sums then wait for
 * each other instead of mixing their numbers. */
int sum_end(struct sum *sum, MPI_Comm comm, uint64_t place, void *total);
/* Waits until all ranks of comm have come to this place. Collective. */
int sum_meet(struct sum *sum, MPI_Comm comm, uint64_t place);
/* As sum_meet, and gives every rank the bitwise OR of the bytes of all. */
int sum_collect(struct sum *sum, MPI_Comm comm, uint64_t place, void *bytes, size_t size);
/* Broadcasts bytes from ranks[0]. Collective over the listed ranks alone. NULL lists the ranks 0 to
 * count - 1. */
int sum_spread(struct sum *sum, MPI_Comm comm, uint64_t place, const int *ranks, uint32_t count,
               void *bytes, size_t size);
/* Waits for a request as a sum waits for its messages. `sum` is a struct sum. */
void sum_await(void *sum, MPI_Request *request);
/* Abandons the open sum. */
void sum_cancel(struct sum *sum);

#endif
