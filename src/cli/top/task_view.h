/* task_view.h - the view of one task: its progress, metrics, members by host, and latest events. */
#ifndef LAUNCH_TASK_VIEW_H
#define LAUNCH_TASK_VIEW_H

#include <time.h>

#include "cli/report/report_curve.h"
#include "cli/top/screen.h"
#include "cli/verbs/standing.h"
#include "cli/view/progress.h"
#include "cli/view/rank_story.h"
#include "launch/follow/watch.h"

enum { VIEW_EVENTS = 64 };

struct task_view {
    char task[RUNDIR_TASK_BYTES];
    struct rundir *rundir;
    bool is_trainer, has_fixed_ranks;
    struct standing standing;
    struct run_members members;
    struct watch watch; /* Follows the event log. */
    struct progress_events telling;
    struct rank_story story; /* takes the place of `telling` for fixed ranks */
    time_t event_time;       /* of the event that is being read */
    char events[VIEW_EVENTS][PROGRESS_LINE_BYTES]; /* a ring of the newest events */
    int event_count;                               /* how many events were ever put into the ring */
    struct report_curves curves;
    double curves_due_s; /* when the curves are read again */
};

/* Opens the task that the options name, and reads its facts. */
int task_view_open(struct task_view *view, const struct task_options *options, struct error *error);
int task_view_read(struct task_view *view, struct error *error);
void task_view_close(struct task_view *view);
/* Draws the view in the rows from row to end - 1. */
void task_view_draw(const struct task_view *view, struct screen *screen, int row, int end);

#endif
