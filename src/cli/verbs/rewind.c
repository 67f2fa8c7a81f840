/* rewind.c - see rewind.h. */
#include "cli/verbs/rewind.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/say.h"
#include "store/checkpoint/checkpoint.h"
#include "store/rundir/rundir_completion.h"

static int check_step(const char *run, const char *task, int64_t step,
                      const struct checkpoint_entry *entries, size_t count, struct error *error)
{
    for (size_t i = 0; i < count; i++)
        if (entries[i].id.step == step)
            return checkpoint_verify(run, step, task, error);
    return error_set(error, ONWARD_ERR_INPUT,
                     "--from %" PRId64 ": task %s has no checkpoint of that step; `onward ckpt ls "
                     "%s' lists them",
                     step, task, task);
}

int rewind_task(const char *base, const char *task, int64_t step, struct error *error)
{
    struct rundir *rundir = NULL;
    struct checkpoint_entry *entries = NULL;
    size_t count = 0;
    int64_t incarnation = 0, newest;
    int code = rundir_open_owned(base, task, NULL, &rundir, error);
    if (code != ONWARD_OK)
        return code;
    const char *run = rundir_path(rundir);
    code = checkpoint_list(run, task, &entries, &count, error);
    if (code == ONWARD_OK)
        code = check_step(run, task, step, entries, count, error);
    if (code == ONWARD_OK)
        code = rundir_newest_incarnation(rundir, &incarnation, error);
    if (code == ONWARD_OK)
        code = rundir_write_rewind(rundir, incarnation + 1, error);
    if (code == ONWARD_OK)
        code = checkpoint_undo_after(run, step, incarnation, &newest, error);
    if (code == ONWARD_OK && entries[0].id.step > step)
        say("the checkpoints after step %" PRId64 " are now in %s/ckpt.undone.%" PRId64, step, run,
            incarnation);
    if (code == ONWARD_OK)
        code = checkpoint_clear_mark(run, step, error);
    free(entries);
    rundir_close(rundir);
    return code;
}
