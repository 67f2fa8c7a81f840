/* task_viewer.h - shows a running task on standard error, as lines of progress. */
#ifndef CLI_TASK_VIEWER_H
#define CLI_TASK_VIEWER_H

#include "cli/view/display.h"
#include "cli/view/rank_story.h"
#include "launch/follow/viewer.h"

struct task_viewer {
    struct viewer viewer; /* for the launcher */
    struct display display;
    struct progress_events events;
    struct rank_story story; /* takes the place of `events` if it has a `tell` */
    bool has_ranks;          /* The output comes through rank_tee.c. */
    bool counts_seconds;     /* The task has no steps, as a gang. */
    bool keeps_stdout; /* Standard output is for JSON, so a gang's output goes to standard error. */
    bool is_escaped[2]; /* for standard error and output: the last byte was RANK_ESCAPE */
    /* A verb may show more in each turn. */
    void (*look)(void *context, struct display *display);
    void *look_context;
};

/* Leaves `look` NULL. The struct must not move afterwards. */
void task_viewer_init(struct task_viewer *viewer, bool quiet);

/* Makes the viewer speak to a user whose program has fixed ranks. */
void task_viewer_tell_ranks(struct task_viewer *viewer, bool is_job_step);

/* Shows what has been held back, and takes the live line away. */
void task_viewer_end(struct task_viewer *viewer, const struct run_status *last);

#endif
