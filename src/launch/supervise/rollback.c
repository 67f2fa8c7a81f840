/* rollback.c - see rollback.h. */
#include "launch/supervise/rollback.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "launch/follow/event.h"
#include "launch/supervise/supervision.h"
#include "store/checkpoint/checkpoint.h"
#include "store/rundir/run_file.h"

static const char file_name[] = "evidence/rollback";

void rollback_look(struct supervision *s)
{
    json_t *wish = run_file_load(rundir_path(s->settings->rundir), file_name);
    if (wish) {
        snprintf(s->cause.cut_off, sizeof s->cause.cut_off,
                 "the steps from %lld on are done again, since a worker was outvoted",
                 event_number(wish, "step"));
        supervise_tell_outcome(s, OUTCOME_CUT_OFF);
    }
    json_decref(wish);
}

int rollback_carry_out(struct supervision *s, struct error *error)
{
    char folder[64], path[PATH_MAX + sizeof file_name];
    const char *run = rundir_path(s->settings->rundir);
    struct checkpoint_entry *entries = NULL;
    size_t count = 0, moved = 0;
    json_t *wish = run_file_load(run, file_name);
    if (!wish)
        return ONWARD_OK;
    int64_t step = event_number(wish, "step");
    json_decref(wish);
    snprintf(folder, sizeof folder, "ckpt.undone.%lld", (long long)s->incarnation);
    snprintf(path, sizeof path, "%s/%s", run, file_name);
    int code = rundir_check_fence(s->settings->rundir, error);
    if (code == ONWARD_OK)
        code = checkpoint_list(run, strrchr(run, '/') + 1, &entries, &count, error);
    for (; code == ONWARD_OK && moved < count && entries[moved].id.step > step; moved++)
        code = checkpoint_set_aside(run, entries[moved].id.step, folder, error);
    s->starts.best_checkpoint = moved < count ? entries[moved].id.step : -1;
    free(entries);
    if (code == ONWARD_OK && unlink(path) != 0)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    return code;
}
