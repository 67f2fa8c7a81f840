/* last_step.c - see last_step.h. */
#include "launch/supervise/last_step.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "store/checkpoint/checkpoint.h"

enum { PATH_BYTES = PATH_MAX + 32 };

static const char *find_file(const struct task *task, const char *ending, char *path)
{
    snprintf(path, PATH_BYTES, "%s/evidence/last_step%s", rundir_path(task->settings->rundir),
             ending);
    return path;
}

void last_step_discard(const struct task *task)
{
    char path[PATH_BYTES];
    unlink(find_file(task, "", path));
    unlink(find_file(task, ".draft", path));
}

/* No older checkpoint is removed, since the user may distrust a state so close to the failure. */
static int commit(struct task *task, int64_t step, void *state, size_t bytes, struct error *error)
{
    const char *run = rundir_path(task->settings->rundir);
    int64_t origin[] = {1, step, 0}; /* All workers begin anew, so any round will do. */
    const struct checkpoint_array arrays[] = {
        {CHECKPOINT_KEPT_BYTES, ONWARD_BYTE, 2, {1, bytes}, .data = state},
        {CHECKPOINT_KEPT_ORIGIN, ONWARD_INT64, 2, {1, 3}, .data = origin}};
    struct checkpoint_id id = {"", task->incarnation, task->watch.status.epoch, step};
    struct checkpoint_shard shard;
    const struct checkpoint_commit all = {.run = run,
                                          .id = &id,
                                          .metric = &(struct checkpoint_metric){.value = 0},
                                          .arrays = arrays,
                                          .array_count = 2,
                                          .shards = &shard,
                                          .shard_count = 1};
    snprintf(id.task, sizeof id.task, "%s", strrchr(run, '/') + 1);
    int code = checkpoint_write_shard(run, &id, arrays, 2, 0, 1, &shard, error);
    struct fence fence = rundir_fence(task->settings->rundir);
    if (code == ONWARD_OK)
        code = checkpoint_write_master(&all, &fence, error);
    if (code != ONWARD_OK)
        return code;
    task->watch.status.step = task->watch.status.checkpoint_step = step;
    rundir_write_status(task->settings->rundir, &task->watch.status, NULL);
    return ONWARD_OK;
}

static int commit_file(struct task *task, int fd, const char *path, struct error *error)
{
    off_t bytes = lseek(fd, 0, SEEK_END);
    if (bytes <= (off_t)sizeof(int64_t))
        return error_set(error, ONWARD_ERR_CORRUPT, "%s: expected a step and a state", path);
    int64_t *step = mmap(NULL, (size_t)bytes, PROT_READ, MAP_PRIVATE, fd, 0);
    if (step == MAP_FAILED)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot map", path);
    int code = *step > task->watch.status.checkpoint_step
                   ? commit(task, *step, step + 1, (size_t)bytes - sizeof *step, error)
                   : ONWARD_OK;
    munmap(step, (size_t)bytes);
    return code;
}

void last_step_commit(struct task *task)
{
    char path[PATH_BYTES];
    struct error error;
    if (rundir_check_fence(task->settings->rundir, NULL) != ONWARD_OK)
        return;
    bool has_failed = !strcmp(task->result->state, "failed");
    int fd = has_failed ? open(find_file(task, "", path), O_RDONLY | O_CLOEXEC) : -1;
    if (fd >= 0 && commit_file(task, fd, path, &error) != ONWARD_OK)
        task_say(task, "warning: the last good step is not saved: %s", error.text);
    if (fd >= 0)
        close(fd);
    last_step_discard(task);
}
