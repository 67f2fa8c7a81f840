/* rollback.c - see rollback.h. */
#include "launch/supervise/rollback.h"

#include <errno.h>
#include <unistd.h>

#include "launch/follow/event.h"
#include "launch/supervise/last_step.h"
#include "store/checkpoint/checkpoint.h"
#include "store/rundir/run_file.h"

static const char file_name[] = "evidence/rollback";

void rollback_take(struct rollback *rollback, struct task *task, struct keepers_call call,
                   int64_t step)
{
    char path[PATH_MAX];
    struct error error;
    const char *run = rundir_path(task->settings->rundir);
    int code = file_join(path, sizeof path, run, "evidence", &error);
    if (code == ONWARD_OK)
        code = file_make_directories(path, &error);
    if (code == ONWARD_OK)
        code = run_file_save(run, file_name, json_pack("{s:I}", "step", (json_int_t)step), &error);
    if (code == ONWARD_OK)
        *rollback = (struct rollback){call, step, true};
    else
        keepers_refuse(&task->keepers, call, run_file_mend_text(error.text));
}

void rollback_look(struct rollback *rollback, struct task *task)
{
    if (!rollback->is_due)
        return;
    snprintf(task->cut_off, sizeof task->cut_off,
             "the steps from %lld on are done again, since a worker was outvoted",
             (long long)rollback->step);
    task_tell_outcome(task, OUTCOME_CUT_OFF);
}

int rollback_carry_out(struct rollback *rollback, struct task *task, struct error *error)
{
    char path[PATH_MAX + sizeof file_name];
    const char *run = rundir_path(task->settings->rundir);
    json_t *wish = run_file_load(run, file_name);
    if (!wish && !rollback->is_due)
        return ONWARD_OK;
    int64_t step = wish ? event_number(wish, "step") : rollback->step;
    json_decref(wish);
    snprintf(path, sizeof path, "%s/%s", run, file_name);
    int code = rundir_check_fence(task->settings->rundir, error);
    if (code == ONWARD_OK)
        code = checkpoint_undo_after(run, step, task->incarnation, &task->starts.best_checkpoint,
                                     error);
    if (code == ONWARD_OK)
        last_step_discard(task);
    if (code == ONWARD_OK && unlink(path) != 0 && errno != ENOENT)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    if (code == ONWARD_OK)
        keepers_reply(&task->keepers, rollback->call, json_true());
    *rollback = (struct rollback){.is_due = false};
    return code;
}
