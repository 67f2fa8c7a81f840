/* report_events.h - collects a task's runs, changes, losses and their costs from its event log. The
 * log is read once, line by line. */
#ifndef LAUNCH_REPORT_EVENTS_H
#define LAUNCH_REPORT_EVENTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "cli/report/report_list.h"

/* The facts collected from the event log so far. Times are milliseconds since 1970. */
struct report_events {
    json_t *runs;    /* {start_ms, end_ms, end}: from a start to its end */
    json_t *outages; /* all outages, as open_outage makes them */
    /* These changes of the workers involved no loss: {time_ms, step, cause, workers, stall_s}. */
    struct report_list changes;
    struct report_list lineups;     /* {time_ms, workers}, and hosts where that is known */
    struct report_list checkpoints; /* [time_ms, step] */
    struct report_list clock;       /* [time_ms, step]: when the task reached a step */
    struct report_list warnings;    /* {time_ms, text} */
    double recovery_s, change_s, start_s, longest_s;
    int64_t steps_repeated, losses, restarts;

    /* The fields below are the state of the reader. */
    bool has_fixed_ranks;
    json_t *run;    /* the open run, borrowed from runs, or NULL */
    json_t *outage; /* the outage that no new lineup has ended yet (borrowed), or NULL */
    int64_t outage_incarnation, outage_epoch;
    int is_planned_restart, is_restart;
    json_t *killed;   /* the newest warnings of processes that were killed */
    int64_t start_ms; /* the time of a start that has no lineup yet, or 0 */
};

/* Reads events.jsonl of the run directory. A file that is missing is an empty one. */
void report_events_read(struct report_events *events, const char *run, bool has_fixed_ranks);
void report_events_clear(struct report_events *events);

/* Converts an RFC 3339 time in UTC to milliseconds since 1970. Returns 0 for invalid text. */
int64_t report_time_ms(const char *text);

#endif
