/* report_events.h - what the event log of a task says, for a report: when it ran, what was lost and
 * what that cost, which changes there were. The log is read once, line by line. */
#ifndef LAUNCH_REPORT_EVENTS_H
#define LAUNCH_REPORT_EVENTS_H

#include <jansson.h>
#include <stdint.h>

#include "report_list.h"

/* The facts collected from the event log so far. Times are milliseconds since 1970. */
struct report_events {
    json_t *runs;                   /* {start_ms, end_ms, end}: from a start to its end */
    json_t *outages;                /* all outages, as open_outage makes them */
    struct report_list changes;     /* of the workers, where nobody was lost: {time_ms, step, cause,
                                       workers, stall_s} */
    struct report_list lineups;     /* {time_ms, workers}, and hosts where that is known */
    struct report_list checkpoints; /* [time_ms, step] */
    struct report_list clock;       /* [time_ms, step]: when the task had come how far */
    struct report_list warnings;    /* {time_ms, text} */
    double recovery_s, change_s, start_s, longest_s;
    int64_t steps_repeated, losses, restarts;

    /* Where the reader is. */
    json_t *run;    /* the last one of runs, borrowed; NULL: none runs */
    json_t *outage; /* that no lineup has answered yet, borrowed; NULL: there is none */
    int64_t outage_incarnation, outage_epoch;
    int is_planned_restart, is_restart;
    json_t *killed;   /* the newest warnings of processes that were killed */
    int64_t start_ms; /* of a start whose first lineup is still to come; 0: there is none */
};

/* Reads events.jsonl of the run directory. A file that is missing is an empty one. */
void report_events_read(struct report_events *events, const char *run);
void report_events_clear(struct report_events *events);

/* Milliseconds since 1970 of a time in RFC 3339 and UTC; 0: it is none. */
int64_t report_time_ms(const char *text);

#endif
