/* task_viewer.c - see task_viewer.h. */
#include "cli/view/task_viewer.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "fixed_ranks/command/rank_streams.h"
#include "launch/detect/stacks.h"
#include "launch/follow/event.h"
#include "launch/follow/output.h"

static void show_stacks(struct task_viewer *viewer, const json_t *groups)
{
    char *text = NULL;
    size_t size = 0;
    FILE *file = groups ? open_memstream(&text, &size) : NULL;
    if (!file)
        return;
    stacks_print(groups, viewer->story.tell ? "rank" : "worker", file);
    if (fclose(file) == 0)
        display_bytes(&viewer->display, STDERR_FILENO, text, size);
    free(text);
}

static void show_event(void *context, const json_t *event, bool in_seconds, double restart_s)
{
    struct task_viewer *viewer = context;
    char text[2 * PROGRESS_LINE_BYTES]; /* A script's warning also gives its remedy. */
    bool is_warning = !strcmp(event_text(event, "event"), "warning");
    viewer->events.in_seconds = in_seconds || viewer->counts_seconds;
    viewer->events.restart_s = restart_s;
    if (viewer->story.tell)
        rank_story_event(&viewer->story, event, clock_now_s());
    else if (progress_event(&viewer->events, event, text, sizeof text))
        (is_warning ? display_warning : display_line)(&viewer->display, text);
    show_stacks(viewer, json_object_get(event, "stacks"));
}

static void show_status(void *context, const struct run_status *status)
{
    struct task_viewer *viewer = context;
    char text[PROGRESS_LINE_BYTES];
    if (viewer->story.tell)
        rank_story_status(&viewer->story, status, clock_now_s());
    if (viewer->has_ranks) /* A line of status would disturb the ranks' own progress bars. */
        return;
    progress_status(status, viewer->story.tell ? "rank" : "worker", text, sizeof text);
    display_status(&viewer->display, text);
}

static void show_warning(void *context, const char *text, enum message_use use)
{
    struct task_viewer *viewer = context;
    if (viewer->story.tell)
        rank_story_line(&viewer->story, text, use);
    else
        display_warning(&viewer->display, text);
}

/* Undoes the escapes of rank_streams.h. An escape may be split between two calls. */
static void show_ranks(struct task_viewer *viewer, int fd, const char *text, size_t bytes)
{
    bool *is_escaped = &viewer->is_escaped[fd == STDOUT_FILENO];
    fd = viewer->keeps_stdout ? STDERR_FILENO : fd;
    for (const char *end = text + bytes; text < end;) {
        const char *from = text + (*is_escaped && *text == '\n');
        text += *is_escaped;
        const char *escape = memchr(text, RANK_ESCAPE, (size_t)(end - text));
        display_bytes(&viewer->display, fd, from, (size_t)((escape ? escape : end) - from));
        *is_escaped = escape != NULL;
        text = escape ? escape + 1 : end;
    }
}

static void show_output(void *context, int fd, const char *text, size_t bytes)
{
    struct task_viewer *viewer = context;
    if (viewer->has_ranks) {
        show_ranks(viewer, fd, text, bytes);
        show_ranks(viewer, fd, "\n", 1);
    } else {
        display_output(&viewer->display, fd, text, bytes);
    }
}

static void show_bytes(void *context, int fd, const char *bytes, size_t size)
{
    struct task_viewer *viewer = context;
    if (viewer->has_ranks)
        show_ranks(viewer, fd, bytes, size);
    else
        display_bytes(&viewer->display, fd, bytes, size);
}

static void turn(void *context)
{
    struct task_viewer *viewer = context;
    if (viewer->story.tell)
        rank_story_look(&viewer->story, clock_now_s());
    if (viewer->look)
        viewer->look(viewer->look_context, &viewer->display);
}

void task_viewer_init(struct task_viewer *viewer, bool quiet)
{
    *viewer = (struct task_viewer){.viewer = {viewer, show_event, show_status, show_warning,
                                              show_output, turn, show_bytes, false}};
    display_init(&viewer->display, quiet);
}

static void show_story(void *context, const char *line, bool is_urgent)
{
    (is_urgent ? display_warning : display_line)(context, line);
}

/* A person at a terminal wonders sooner than the reader of a job's output. */
void task_viewer_tell_ranks(struct task_viewer *viewer, bool is_job_step)
{
    static const double terminal_patience_s = 20, file_patience_s = 120;
    viewer->story = (struct rank_story){.tell = show_story,
                                        .context = &viewer->display,
                                        .patience_s = viewer->display.terminal ? terminal_patience_s
                                                                               : file_patience_s,
                                        .is_job_step = is_job_step};
}

void task_viewer_end(struct task_viewer *viewer, const struct run_status *last)
{
    if (viewer->story.tell) {
        rank_story_status(&viewer->story, last, clock_now_s());
        rank_story_end(&viewer->story);
    }
    display_clear(&viewer->display);
}
