/* task_view.c - the facts of one task, from the readers that `onward status', the launcher's line
 * of progress and `onward report' use. Only the end of the event log is read. */
#include "cli/top/task_view.h"

#include <string.h>
#include <time.h>

#include "base/match.h"
#include "base/say.h"
#include "cli/report/report_events.h"
#include "cli/report/report_list.h"
#include "cli/report/report_metrics.h"
#include "launch/follow/event.h"

/* TAIL_BYTES of the event log are read at first. One refresh reads at most READS more pieces. */
enum { TAIL_BYTES = 60000, READS = 64 };

/* Reading the metrics of a long task is slow, so it is limited to a twentieth of the time. */
static const double curves_least_s = 2, curves_share = 20;

static void add_line(void *context, const char *line, bool is_urgent)
{
    static const char own[] = "onward: ";
    struct task_view *view = context;
    char hour[12] = "";
    struct tm parts;
    (void)is_urgent;
    if (localtime_r(&view->event_time, &parts))
        strftime(hour, sizeof hour, "%H:%M:%S", &parts);
    snprintf(view->events[view->event_count++ % VIEW_EVENTS], PROGRESS_LINE_BYTES, "%s  %s", hour,
             line + (begins_with(line, own) ? strlen(own) : 0));
}

static void take_event(void *context, const json_t *event)
{
    struct task_view *view = context;
    char text[PROGRESS_LINE_BYTES - 16];
    view->event_time = (time_t)(report_time_ms(event_text(event, "time")) / 1000);
    if (view->has_fixed_ranks)
        rank_story_past_event(&view->story, event);
    else if (progress_event(&view->telling, event, text, sizeof text))
        add_line(view, text, false);
}

int task_view_open(struct task_view *view, const struct task_options *options, struct error *error)
{
    struct task_record record = {.task = NULL};
    memset(view, 0, sizeof *view);
    snprintf(view->task, sizeof view->task, "%s", options->task);
    int code = standing_open(options, &view->rundir, error);
    if (code == ONWARD_OK)
        code = rundir_read_task(view->rundir, &record, error);
    if (code == ONWARD_OK) {
        view->is_trainer = task_kind_of(&record)->trains_model;
        view->has_fixed_ranks = rundir_has_fixed_ranks(view->rundir);
        /* A job step's first start may have another number of ranks, so no line gives one. */
        view->story = (struct rank_story){.tell = add_line, .context = view, .is_job_step = true};
        watch_start(&view->watch, view->rundir, 0);
        view->watch.events_offset -=
            view->watch.events_offset < TAIL_BYTES ? view->watch.events_offset : TAIL_BYTES;
        code = task_view_read(view, error);
    }
    task_record_clear(&record);
    if (code != ONWARD_OK)
        task_view_close(view);
    return code;
}

static void read_curves(struct task_view *view)
{
    double begin_s = clock_now_s();
    if (begin_s < view->curves_due_s)
        return;
    struct report_list clock = report_list_start();
    report_curves_clear(&view->curves);
    report_metrics_read(&view->curves, &clock, rundir_path(view->rundir), view->is_trainer);
    json_decref(clock.array);
    double end_s = clock_now_s(), pause_s = (end_s - begin_s) * curves_share;
    view->curves_due_s = end_s + (pause_s > curves_least_s ? pause_s : curves_least_s);
}

int task_view_read(struct task_view *view, struct error *error)
{
    int code = standing_read(view->rundir, &view->standing, error);
    if (code != ONWARD_OK)
        return code;
    run_members_clear(&view->members);
    if (rundir_read_members(view->rundir, &view->members, NULL) != ONWARD_OK)
        view->members.count = 0;
    view->telling.in_seconds = view->standing.status.step_count >= RUNDIR_ENDLESS_STEPS;
    int64_t offset = -1;
    for (int i = 0; i < READS && offset != view->watch.events_offset; i++) {
        offset = view->watch.events_offset;
        watch_look(&view->watch, take_event, view);
    }
    read_curves(view);
    return ONWARD_OK;
}

void task_view_close(struct task_view *view)
{
    if (view->watch.rundir)
        watch_end(&view->watch);
    run_members_clear(&view->members);
    report_curves_clear(&view->curves);
    rundir_close(view->rundir);
    *view = (struct task_view){.rundir = NULL};
}
