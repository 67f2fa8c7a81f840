/* rundir_history.c - appends the step and the metrics to history.jsonl, for later review. Lines are
 * written along with the status, less often the longer the task runs. A lost or truncated line does
 * no harm. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "store/rundir/rundir_internal.h"

/* The pause between two lines is the writer's running time divided by PAUSE_PART. A day then takes
 * about 10,000 lines. */
enum { PAUSE_PART = 2000 };

static char *make_line(const struct rundir *rundir, const struct run_status *status)
{
    char time[40];
    time_text(time, sizeof time);
    json_t *root =
        json_pack("{s:s, s:I, s:I, s:I, s:o}", "time", time, "incarnation",
                  (json_int_t)rundir->incarnation, "step", (json_int_t)status->step, "workers",
                  (json_int_t)status->workers, "metrics", rundir_encode_metrics(status));
    char *text = root ? json_dumps(root, JSON_COMPACT | JSON_REAL_PRECISION(9)) : NULL;
    json_decref(root);
    return text;
}

void rundir_write_history(struct rundir *rundir, const struct run_status *status)
{
    char path[PATH_MAX];
    int64_t now_ns = clock_ns();
    bool is_due = now_ns >= rundir->history_due_ns && status->step != rundir->history_step;
    if (!is_due && strcmp(status->state, "running") == 0)
        return;
    if (rundir->history_begin_ns == 0)
        rundir->history_begin_ns = now_ns;
    rundir->history_due_ns = now_ns + (now_ns - rundir->history_begin_ns) / PAUSE_PART;
    rundir->history_step = status->step;
    char *line = make_line(rundir, status);
    size_t length = line ? strlen(line) : 0;
    int code = file_join(path, sizeof path, rundir->path, "history.jsonl", NULL);
    int fd = code == ONWARD_OK && line ? open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)
                                       : -1;
    if (fd >= 0) {
        line[length] = '\n'; /* replaces the NUL, so that one write is enough */
        ssize_t written = write(fd, line, length + 1);
        (void)written;
        close(fd);
    }
    free(line);
}
