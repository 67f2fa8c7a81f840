/* progress.h - formats a status, an event or the end of a task as one line. display.h shows the
 * lines. */
#ifndef LAUNCH_PROGRESS_H
#define LAUNCH_PROGRESS_H

#include "store/rundir/rundir.h"

enum { PROGRESS_LINE_BYTES = 512, PROGRESS_SIZE_BYTES = 16 };

/* "0.02 s", "41 s", "3 min 5 s", "2 h 4 min" */
void progress_duration(double seconds, char *text, size_t text_bytes);

/* Formats a size like "0 B", "34 kB" or "1.2 GB", and returns text. */
const char *progress_bytes(uint64_t bytes, char text[PROGRESS_SIZE_BYTES]);

/* "worker 2 on n3 (2.0 x): steps take 19 % longer" */
void progress_slow(const struct run_slow *slow, char *text, size_t text_bytes);

/* "step 300/600  loss 0.4123  accuracy 0.871  3 workers  51234 samples/s  12 s left" */
void progress_status(const struct run_status *status, const char *noun, char *text,
                     size_t text_bytes);

/* Losses are collected here, and printed in the line of the next epoch. */
struct progress_events {
    char losses[PROGRESS_LINE_BYTES / 2]; /* "worker 2 (member 4, host n1)", ... */
    bool in_seconds;                      /* the steps of this task are seconds */
    double restart_s; /* the duration of a relaunch, shown with its first epoch, or 0 */
};

/* Writes the event's line to text. Returns false for an event that gets no line. */
bool progress_event(struct progress_events *events, const json_t *event, char *text,
                    size_t text_bytes);

/* Returns `told`, which only a task with fixed ranks has, or else `reason`. */
const char *progress_reason(const char *reason, const char *told);

/* "task t complete after 600 steps, 41 s, 1 member lost: /runs/t/result.h5" */
struct progress_end {
    const char *task;
    const char *state; /* complete, stopped, failed */
    const char *text;  /* why the task stopped or failed */
    int64_t step, step_count;
    const char *unit; /* what step and step_count count: "step" or "command" */
    double seconds;
    uint32_t losses;
    int restarts;
    const char *place; /* for complete: the result, or the run directory */
    uint32_t hosts_lost;
    bool has_fixed_ranks; /* Each loss is a restart, so only those are counted. */
};
void progress_end_line(const struct progress_end *end, char *text, size_t text_bytes);

#endif
