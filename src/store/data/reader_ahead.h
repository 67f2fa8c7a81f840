/* reader_ahead.h - a thread that brings rows into the page cache before a step needs them. */
#ifndef STORE_READER_AHEAD_H
#define STORE_READER_AHEAD_H

#include "reader.h"
#include "reader_direct.h"

struct ahead;

/* Starts the thread, or returns NULL. y may be NULL. Both datasets must outlive the thread. */
struct ahead *ahead_start(const struct direct *x, const struct direct *y);
void ahead_stop(struct ahead *ahead);

/* Queues runs of rows and never waits for the disk. Runs that find the queue full are dropped. */
void ahead_add(struct ahead *ahead, const struct reader_run *runs, size_t count);

#endif
