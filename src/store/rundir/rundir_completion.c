/* rundir_completion.c - reads and writes complete.json. A task is complete only once that file
 * exists. */
#include <string.h>

#include "store/rundir/rundir_completion.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <unistd.h>

#include "store/io/file.h"
#include "store/rundir/run_file.h"
#include "store/rundir/rundir_internal.h"

static const char unfinished_name[] = "unfinished";

static int remove_record(const struct rundir *rundir, const char *name, struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, rundir->path, name, error);
    if (code == ONWARD_OK && unlink(path) != 0 && errno != ENOENT)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot remove", path);
    return code;
}

static bool is_program_awaited(const struct rundir *rundir)
{
    char path[PATH_MAX];
    return file_join(path, sizeof path, rundir->path, unfinished_name, NULL) == ONWARD_OK &&
           access(path, F_OK) == 0;
}

/* The file stays empty, so it needs no space on the disk. */
int rundir_await_program(struct rundir *rundir, struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, rundir->path, unfinished_name, error);
    int fd = code == ONWARD_OK ? open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) : -1;
    if (fd >= 0)
        close(fd);
    else if (code == ONWARD_OK)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot create", path);
    return code;
}

int rundir_end_program(struct rundir *rundir, bool has_succeeded, struct error *error)
{
    int code = rundir_check_fence(rundir, error);
    if (code == ONWARD_OK && !has_succeeded)
        code = remove_record(rundir, "complete.json", error);
    return code == ONWARD_OK ? remove_record(rundir, unfinished_name, error) : code;
}

void rundir_drop_unfinished(struct rundir *rundir)
{
    if (is_program_awaited(rundir))
        rundir_end_program(rundir, false, NULL); /* After a failure it still does not count. */
}

int rundir_write_completion(struct rundir *rundir, const struct run_completion *completion,
                            struct error *error)
{
    char time[40];
    struct fence fence = rundir_fence(rundir);
    time_text(time, sizeof time);
    return rundir_write_json(rundir, "complete.json",
                             json_pack("{s:s, s:I, s:I, s:I, s:f, s:s}", "task", rundir->task,
                                       "incarnation", (json_int_t)completion->incarnation, "epoch",
                                       (json_int_t)completion->epoch, "step",
                                       (json_int_t)completion->step, "seconds", completion->seconds,
                                       "time", time),
                             &fence, error);
}

int rundir_read_completion(const struct rundir *rundir, struct run_completion *completion,
                           bool *complete, struct error *error)
{
    json_t *root;
    json_error_t problem;
    json_int_t incarnation, epoch, step;
    const char *task;
    double seconds;
    *complete = false;
    int code = rundir_read_json(rundir, "complete.json", &root, error);
    if (code != ONWARD_OK)
        return code == ONWARD_ERR_NOT_FOUND ? ONWARD_OK : code;
    if (json_unpack_ex(root, &problem, 0, "{s:s, s:I, s:I, s:I, s:F}", "task", &task, "incarnation",
                       &incarnation, "epoch", &epoch, "step", &step, "seconds", &seconds) != 0)
        code = error_set(error, ONWARD_ERR_CORRUPT, "%s/complete.json: %s", rundir->path,
                         problem.text);
    else if (strcmp(task, rundir->task) != 0)
        code = error_set(error, ONWARD_ERR_OTHER_TASK, "%s/complete.json: is of task %.63s",
                         rundir->path, task);
    else {
        *complete = !is_program_awaited(rundir);
        *completion = (struct run_completion){incarnation, epoch, step, seconds};
    }
    json_decref(root);
    return code;
}

int rundir_write_rewind(struct rundir *rundir, int64_t incarnation, struct error *error)
{
    int code =
        rundir_write_json(rundir, "rewound.json",
                          json_pack("{s:I}", "incarnation", (json_int_t)incarnation), NULL, error);
    return code == ONWARD_OK ? remove_record(rundir, "complete.json", error) : code;
}

int64_t rundir_read_rewind(const struct rundir *rundir)
{
    return rundir_read_rewind_at(rundir->path);
}

int64_t rundir_read_rewind_at(const char *run)
{
    json_t *root = run_file_load(run, "rewound.json");
    int64_t incarnation = json_integer_value(json_object_get(root, "incarnation"));
    json_decref(root);
    return incarnation;
}
