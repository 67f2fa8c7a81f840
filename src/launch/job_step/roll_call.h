/* roll_call.h - finds out which processes of a job step are the ranks of a training, and where.
 *
 * In the first start a Python *reports* once it has ended a training step. In later starts a rank
 * knows itself by its name, and reports before its first line. A report waits for its answer until
 * a member sits on the rank's host. Nothing here does I/O. */
#ifndef LAUNCH_ROLL_CALL_H
#define LAUNCH_ROLL_CALL_H

#include "launch/job_step/layout.h"

struct rank_report {
    uint32_t rank, rank_count, host;
    char name[LAYOUT_NAME_BYTES],
        parent[LAYOUT_NAME_BYTES]; /* parent: "" if no Python started it */
};

enum report_verdict {
    REPORT_WAITS,    /* Other ranks are still missing. */
    REPORT_IS_LAST,  /* The layout now has the host of each rank. */
    REPORT_IS_LATE,  /* Another rank has started this one, and the layout has it already. */
    REPORT_CONFLICT, /* Another process has this rank, or counts other ranks. */
    REPORT_TOO_MANY, /* The program has more than JOB_STEP_MAX_RANKS. */
    REPORT_SECOND,   /* The process trains beside or after the ranks. */
    REPORT_UNKNOWN   /* The process trains in the place of the ranks that earlier starts had. */
};

/* A zeroed struct begins the roll call of one start of the step. */
struct roll_call {
    uint32_t rank_count, reports;
    uint32_t awaited; /* No rank below this one is missing. */
    bool is_complete;
    bool has_reported[JOB_STEP_MAX_RANKS];
    struct rank_report ranks[JOB_STEP_MAX_RANKS];
};

enum report_verdict roll_call_take(struct roll_call *roll, struct layout *layout,
                                   const struct rank_report *report);

#endif
