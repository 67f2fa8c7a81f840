/* reader_ahead.h - a thread that brings parts of files into the page cache before a step needs
 * them. */
#ifndef STORE_READER_AHEAD_H
#define STORE_READER_AHEAD_H

#include <stdint.h>

struct ahead;

/* Starts the thread, or returns NULL. */
struct ahead *ahead_start(void);
void ahead_stop(struct ahead *ahead);

/* Queues a request and never waits for the disk. A request that finds the queue full is dropped.
 * The descriptor must outlive the thread. */
void ahead_add(struct ahead *ahead, int descriptor, uint64_t offset, uint64_t bytes);
/* Has the thread work through the queue. One call after many requests saves system calls. */
void ahead_wake(struct ahead *ahead);

#endif
