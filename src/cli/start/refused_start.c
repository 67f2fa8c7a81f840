/* refused_start.c - see refused_start.h. */
#include "cli/start/refused_start.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/say.h"
#include "store/io/file.h"
#include "store/rundir/rundir_completion.h"

/* The completion record comes last. It must never stand beside other inputs than its own. */
static const char *const names[REFUSED_START_FILES] = {"task.yaml", "inputs.json", "reopened.json",
                                                       "unfinished", "complete.json"};

static bool read_record(const char *path, char **bytes, size_t *size)
{
    int fd;
    uint64_t length;
    int code = file_open_plain(path, &fd, &length, NULL);
    if (code != ONWARD_OK)
        return code == ONWARD_ERR_NOT_FOUND;
    *size = (size_t)length;
    *bytes = malloc(*size + 1);
    code = *bytes ? file_read_at(fd, *bytes, *size, 0, path, NULL) : ONWARD_ERR_MEMORY;
    close(fd);
    return code == ONWARD_OK;
}

void refused_start_prepare(struct refused_start *start, const struct rundir *rundir,
                           bool has_fixed_ranks)
{
    char path[PATH_MAX];
    struct run_completion completion;
    bool is_complete = false;
    if (file_join(path, sizeof path, rundir_path(rundir), RUNDIR_REFUSED, NULL) == ONWARD_OK)
        unlink(path);
    rundir_read_completion(rundir, &completion, &is_complete, NULL);
    start->keeps_command = has_fixed_ranks;
    bool holds = !(is_complete && has_fixed_ranks) &&
                 rundir_read_status(rundir, &start->status, NULL) == ONWARD_OK &&
                 !strcmp(start->status.state, is_complete ? "complete" : "stopped");
    for (int i = 0; i < REFUSED_START_FILES && holds; i++)
        holds = file_join(path, sizeof path, rundir_path(rundir), names[i], NULL) == ONWARD_OK &&
                read_record(path, &start->files[i].bytes, &start->files[i].size);
    if (!holds)
        refused_start_clear(start);
}

bool refused_start_is_due(const struct refused_start *start, const struct rundir *rundir,
                          const struct supervise_result *result)
{
    char path[PATH_MAX];
    return *start->status.state && !strcmp(result->state, "failed") && !result->has_progressed &&
           file_join(path, sizeof path, rundir_path(rundir), RUNDIR_REFUSED, NULL) == ONWARD_OK &&
           access(path, F_OK) == 0;
}

static int write_records(const struct refused_start *start, const char *run, struct error *error)
{
    char path[PATH_MAX];
    int code = ONWARD_OK;
    for (int i = 0; i < REFUSED_START_FILES && code == ONWARD_OK; i++) {
        code = file_join(path, sizeof path, run, names[i], error);
        if (code == ONWARD_OK && start->files[i].bytes)
            code = file_replace(path, start->files[i].bytes, start->files[i].size, error);
        else if (code == ONWARD_OK && unlink(path) != 0 && errno != ENOENT)
            code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    }
    return code;
}

void refused_start_take_back(struct refused_start *start, struct rundir *rundir,
                             const struct supervise_result *result)
{
    struct error error;
    struct run_status *status = &start->status;
    int code = start->keeps_command ? ONWARD_OK : write_records(start, rundir_path(rundir), &error);
    status->incarnation = result->incarnation;
    if (code == ONWARD_OK)
        code = rundir_write_status(rundir, status, &error);
    if (code != ONWARD_OK)
        say("warning: task %s stays failed: %s", status->task, error.text);
    else
        say("this start has done no training step, so task %s is %s as before%s", status->task,
            status->state, start->keeps_command ? "" : ", and keeps its earlier command");
}

void refused_start_clear(struct refused_start *start)
{
    for (int i = 0; i < REFUSED_START_FILES; i++)
        free(start->files[i].bytes);
    *start = (struct refused_start){0};
}
