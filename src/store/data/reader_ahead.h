/* reader_ahead.h - a thread that brings rows into the page cache before a step needs them. */
#ifndef STORE_READER_AHEAD_H
#define STORE_READER_AHEAD_H

#include "reader.h"
#include "reader_direct.h"

struct ahead;

/* Starts the thread, or returns NULL. */
struct ahead *ahead_start(void);
void ahead_stop(struct ahead *ahead);

/* Queues runs of rows and never waits for the disk. Runs that find the queue full are dropped. The
 * dataset must outlive the thread. */
void ahead_add(struct ahead *ahead, const struct direct *dataset, const struct reader_run *runs,
               size_t count);

#endif
