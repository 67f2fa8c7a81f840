/* read_queue.h - reads announced ranges of a file in the background, past the page cache.
 *
 * The page cache is of no use for a file that is much larger than memory. Filling and emptying it
 * takes several times the processor time of reading with O_DIRECT. One thread uses a queue. */
#ifndef STORE_READ_QUEUE_H
#define STORE_READ_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

struct read_queue;

/* Opens the descriptor's file again, for ranges of up to most_bytes. Returns NULL if the file
 * system or the kernel does not support this, or if the ranges are too long. */
struct read_queue *read_queue_open(int descriptor, uint64_t most_bytes);
void read_queue_close(struct read_queue *queue);

/* Announces a range. Returns false if it is too long, or if the queue is full or has failed. */
bool read_queue_add(struct read_queue *queue, uint64_t offset, uint64_t bytes);

/* Waits for the first announced range that begins at `offset`, and copies its first bytes. Ranges
 * that were announced before it are dropped. On false the caller reads the bytes the usual way. */
bool read_queue_take(struct read_queue *queue, uint64_t offset, uint64_t bytes, void *buffer);

#endif
