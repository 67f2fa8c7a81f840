/* watch.h - follows a task through the files that its controller writes. */
#ifndef LAUNCH_WATCH_H
#define LAUNCH_WATCH_H

#include "store/rundir/rundir.h"
#include "store/rundir/rundir_completion.h"

struct watch {
    struct rundir *rundir;
    int64_t incarnation; /* only this incarnation's status and completion count */
    bool seen;           /* `status` is valid */
    struct run_status status;
    double changed_s;    /* when the status last changed, or the watch began */
    double stepped_at_s; /* when the step last rose, since 1970; 0 if never */
    bool complete;
    bool is_on;    /* from watch_start until watch_end */
    int events_fd; /* -1 until events.jsonl is read */
    int64_t events_offset;
};

/* Starts at the end of the event log, so earlier events are skipped. */
void watch_start(struct watch *watch, struct rundir *rundir, int64_t incarnation);

/* Reads the files again, and calls `event` for each new event. The launcher is the log's only
 * writer, so its events come from its handle (rundir_remember_events) and not from the file. */
void watch_look(struct watch *watch, void (*event)(void *context, const json_t *event),
                void *context);

void watch_end(struct watch *watch);

#endif
