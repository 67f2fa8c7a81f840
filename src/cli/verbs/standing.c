/* standing.c - see standing.h. A status file outlives its writer, so only the lock shows whether
 * the task is running. */
#include "cli/verbs/standing.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/say.h"
#include "launch/batch/batch.h"
#include "store/copies/saved.h"
#include "store/io/file.h"

int standing_open(const struct task_options *options, struct rundir **rundir, struct error *error)
{
    char base[PATH_MAX];
    *rundir = NULL;
    int code = rundir_base(options->directory, base, sizeof base, error);
    if (code == ONWARD_OK)
        code = rundir_open(base, options->task, NULL, rundir, error);
    if (code == ONWARD_ERR_NOT_FOUND && !options->task[strspn(options->task, "0123456789_")])
        return error_set(error, code,
                         "job %s has begun no task in %s so far. A job that waits in the queue "
                         "begins its task when it starts",
                         options->task, base);
    if (code == ONWARD_ERR_NOT_FOUND)
        return error_set(error, code, "no task %s in %s", options->task, base);
    return code;
}

static const char *ended_state(int64_t exit_code)
{
    return exit_code == EXIT_RESUMABLE || exit_code > 128 ? "stopped" : "failed";
}

/* `newest` is the last incarnation that was claimed. */
static const char *state_of(const struct standing *standing, int64_t newest)
{
    const struct run_status *status = &standing->status;
    bool current = standing->has_status && status->incarnation == newest;
    if (standing->owned && !current)
        return "starting";
    if (standing->complete && standing->completion.incarnation == newest)
        return "complete";
    if (current && status->exit_code >= 0)
        return ended_state(status->exit_code);
    return standing->owned ? status->state : "interrupted";
}

int standing_read(const struct rundir *rundir, struct standing *standing, struct error *error)
{
    int64_t newest = 0;
    memset(standing, 0, sizeof *standing);
    int code = rundir_is_owned(rundir, &standing->owned, error);
    if (code == ONWARD_OK)
        code = rundir_read_completion(rundir, &standing->completion, &standing->complete, error);
    if (code == ONWARD_OK)
        code = rundir_read_status(rundir, &standing->status, error);
    standing->has_status = code == ONWARD_OK;
    if (code == ONWARD_ERR_NOT_FOUND) /* the program has not written a status yet */
        code = ONWARD_OK;
    if (!standing->has_status)
        standing->status.checkpoint_step = -1;
    if (code == ONWARD_OK)
        code = rundir_newest_incarnation(rundir, &newest, error);
    snprintf(standing->state, sizeof standing->state, "%s", state_of(standing, newest));
    return code;
}

int standing_look(const struct task_options *options, struct rundir **rundir,
                  struct standing *standing, struct error *error)
{
    int code = standing_open(options, rundir, error);
    return code == ONWARD_OK ? standing_read(*rundir, standing, error) : code;
}

void standing_measure(const struct rundir *rundir, struct standing *standing)
{
    struct task_record record = {.task = NULL};
    uint64_t run;
    bool is_waiting =
        !strcmp(standing->state, "stopped") || !strcmp(standing->state, "interrupted");
    if (!is_waiting || !batch_has_left_task(rundir, standing->left_by, sizeof standing->left_by))
        standing->left_by[0] = '\0';
    standing->disk_bytes = file_tree_bytes(rundir_path(rundir));
    if (rundir_read_task(rundir, &record, NULL) == ONWARD_OK &&
        rundir_number(rundir, &run, NULL) == ONWARD_OK && record.copies.directory)
        standing->memory_bytes =
            saved_bytes(&(struct saved_place){record.copies.directory, record.task, run});
    task_record_clear(&record);
}
