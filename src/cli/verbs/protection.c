/* protection.c - see protection.h. */
#include "cli/verbs/protection.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/recipe_notes.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"
#include "store/rundir/script_record.h"

static bool has_own_restart(const struct rundir *rundir, const struct task_record *record)
{
    char path[PATH_MAX];
    return (record->plain.restart_file && *record->plain.restart_file) ||
           (file_join(path, sizeof path, rundir_path(rundir), RECIPE_FOLDER, NULL) == ONWARD_OK &&
            access(path, F_OK) == 0);
}

static const char *judge(const struct rundir *rundir, const struct task_record *record,
                         const struct standing *standing, bool *holds)
{
    const struct run_status *status = &standing->status;
    const struct task_kind *kind = task_kind_of(record);
    bool has_copy = status->checkpoint_step > 0 ||
                    (status->at_risk.is_known && status->step > status->at_risk.process_steps);
    *holds = true;
    if (standing->complete && !standing->owned)
        return "the task is complete";
    if (kind->counts_commands)
        return "a command that has ended does not run again";
    if (has_own_restart(rundir, record))
        return "a restart resumes from the program's own restart files";
    if (has_copy && !kind->is_plain && !kind->counts_seconds)
        return "its state is saved";
    if (standing->owned && status->step > 0 && !kind->is_plain && !kind->counts_seconds &&
        !task_record_has_fixed_ranks(record) && status->workers > 1)
        return "if a worker fails, the others continue";
    *holds = false;
    if (kind->is_plain || kind->counts_seconds)
        return "onward saves no state of this program, which restarts from its own files or from "
               "its beginning";
    return standing->owned ? "no state is saved yet, so a failure would start the task from step 0"
                           : "the task has no checkpoint";
}

/* A rank that cannot be saved counts no steps, so the status would show none at risk. */
struct protection protection_judge(const struct rundir *rundir, const struct standing *standing)
{
    const struct run_status *status = &standing->status;
    struct protection protection = {.knows_risk = status->at_risk.is_known && status->step > 0};
    struct task_record record = {.task = NULL};
    if (rundir_read_task(rundir, &record, NULL) != ONWARD_OK)
        return protection;
    json_t *unsaved = script_record_unsaved(rundir_path(rundir));
    const char *missed = json_string_value(json_array_get(unsaved, 0));
    snprintf(protection.reason, sizeof protection.reason, "%s",
             missed ? missed : judge(rundir, &record, standing, &protection.holds));
    run_file_mend_text(protection.reason);
    protection.is_known = true;
    protection.knows_risk &= !missed;
    json_decref(unsaved);
    task_record_clear(&record);
    return protection;
}
