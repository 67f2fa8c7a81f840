/* task_viewer.c - see task_viewer.h. */
#include "cli/view/task_viewer.h"

#include <string.h>
#include <unistd.h>

#include "launch/follow/event.h"

static void show_event(void *context, const json_t *event, bool in_seconds, double restart_s)
{
    struct task_viewer *viewer = context;
    char text[PROGRESS_LINE_BYTES];
    bool is_warning = !strcmp(event_text(event, "event"), "warning");
    viewer->events.in_seconds = in_seconds;
    viewer->events.restart_s = restart_s;
    if (progress_event(&viewer->events, event, text, sizeof text))
        (is_warning ? display_warning : display_line)(&viewer->display, text);
}

static void show_status(void *context, const struct run_status *status)
{
    struct task_viewer *viewer = context;
    char text[PROGRESS_LINE_BYTES];
    progress_status(status, text, sizeof text);
    display_status(&viewer->display, text);
}

static void show_warning(void *context, const char *text)
{
    display_warning(&((struct task_viewer *)context)->display, text);
}

static void show_output(void *context, int fd, const char *text, size_t bytes)
{
    display_output(&((struct task_viewer *)context)->display, fd, text, bytes);
}

void task_viewer_show_bytes(void *context, const char *bytes, size_t size)
{
    display_bytes(&((struct task_viewer *)context)->display, STDOUT_FILENO, bytes, size);
}

static void turn(void *context)
{
    struct task_viewer *viewer = context;
    if (viewer->look)
        viewer->look(viewer->look_context, &viewer->display);
}

void task_viewer_init(struct task_viewer *viewer, bool quiet)
{
    *viewer = (struct task_viewer){
        .viewer = {viewer, show_event, show_status, show_warning, show_output, turn, NULL}};
    display_init(&viewer->display, quiet);
}
