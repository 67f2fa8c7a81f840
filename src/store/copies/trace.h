/* trace.h - records a worker's current step and subtask in a file that survives its death.
 *
 *     LOCALDIR/onward-UID/TASK.RUN/iINCARNATION.PID.trace
 *
 * The file is mapped, so an update is a single store. Functions return enum onward_error. A handle
 * belongs to one thread. */
#ifndef STORE_TRACE_H
#define STORE_TRACE_H

#include "store/copies/local.h"

enum { TRACE_NO_SUBTASK = -1 };

struct trace;

struct trace_point {
    int64_t step;
    int64_t subtask; /* TRACE_NO_SUBTASK if none or unknown */
};

/* Creates this process's trace, and removes those of earlier incarnations. The arrays of `id` are
 * ignored. On failure *trace is NULL. */
int trace_open(const struct local_id *id, struct trace **trace, struct error *error);
/* Removes the file, and the directories that are empty then. NULL is allowed. */
void trace_close(struct trace *trace);

/* These record the start of a step or a subtask. trace_step also clears the subtask. `trace` may be
 * NULL. */
void trace_step(struct trace *trace, int64_t step);
void trace_subtask(struct trace *trace, int64_t subtask);
/* Steps beyond `step` do not count yet, because their copies are not safe; -1: all steps count. */
void trace_counted_limit(struct trace *trace, int64_t step);

/* Reads the last recorded position of a process of this host, or returns ONWARD_ERR_NOT_FOUND. */
int trace_read(const struct local_id *id, int32_t pid, struct trace_point *point);

/* Returns the steps that counted for all workers of this host in the incarnation before that of
 * `id`, or -1. Call it before trace_open. */
int64_t trace_read_previous_step(const struct local_id *id);

#endif
