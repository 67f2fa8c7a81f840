/* rollback.c - see rollback.h. */
#include "launch/supervise/rollback.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "launch/follow/event.h"
#include "launch/supervise/last_step.h"
#include "store/checkpoint/checkpoint.h"
#include "store/rundir/run_file.h"

static const char file_name[] = "evidence/rollback";

void rollback_look(struct task *task)
{
    json_t *wish = run_file_load(rundir_path(task->settings->rundir), file_name);
    if (wish) {
        snprintf(task->cut_off, sizeof task->cut_off,
                 "the steps from %lld on are done again, since a worker was outvoted",
                 event_number(wish, "step"));
        task_tell_outcome(task, OUTCOME_CUT_OFF);
    }
    json_decref(wish);
}

int rollback_carry_out(struct task *task, struct error *error)
{
    char path[PATH_MAX + sizeof file_name];
    const char *run = rundir_path(task->settings->rundir);
    json_t *wish = run_file_load(run, file_name);
    if (!wish)
        return ONWARD_OK;
    int64_t step = event_number(wish, "step");
    json_decref(wish);
    snprintf(path, sizeof path, "%s/%s", run, file_name);
    int code = rundir_check_fence(task->settings->rundir, error);
    if (code == ONWARD_OK)
        code = checkpoint_undo_after(run, step, task->incarnation, &task->starts.best_checkpoint,
                                     error);
    if (code == ONWARD_OK)
        last_step_discard(task);
    if (code == ONWARD_OK && unlink(path) != 0)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    return code;
}
