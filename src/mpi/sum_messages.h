/* sum_messages.h - the messages of one round of a sum: posts them, then waits for all of them. */
#ifndef MPI_SUM_MESSAGES_H
#define MPI_SUM_MESSAGES_H

#include <mpi.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Called by a worker that has waited a second for the others, and again each further second.
 * since_ns is the beginning of the wait. A last call with 0 tells its end. */
struct sum_watcher {
    void (*waits)(void *context, int64_t since_ns);
    void *context;
};

enum sum_direction { SUM_RECEIVE, SUM_SEND };

struct sum_messages;

/* Returns NULL when memory is short. */
struct sum_messages *sum_messages_create(struct sum_watcher watcher);
void sum_messages_destroy(struct sum_messages *messages);
/* A waiting worker sleeps while is_crowded, that is while its host has more workers than cores. */
void sum_messages_expect_crowd(struct sum_messages *messages, bool is_crowded);

/* From now on messages go over comm, and match only those of ranks that named the same place. */
void sum_messages_begin(struct sum_messages *messages, MPI_Comm comm, uint64_t place);
/* Until the next sum_messages_begin, a peer is an index into `ranks`. NULL: it is a rank. */
void sum_messages_map_peers(struct sum_messages *messages, const int *ranks);
/* Starts one transfer. The next wait returns its error. */
void sum_messages_post(struct sum_messages *messages, enum sum_direction direction, void *bytes,
                       size_t size, int peer);
/* Waits for all posted transfers. Returns ONWARD_OK, ONWARD_ERR_LOST or ONWARD_ERR_MEMORY. */
int sum_messages_wait(struct sum_messages *messages);
/* Waits in the same way for a request of the caller, until it is complete or has failed. */
void sum_messages_await(const struct sum_messages *messages, MPI_Request *request);

#endif
