/* step_repeat.c - see step_repeat.h. */
#include "launch/job_step/step_repeat.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/doubt.h"
#include "base/job_step.h"
#include "base/say.h"
#include "store/io/file.h"

#define DOUBT_NAME DOUBT_FOLDER "/begun_anew"
#define ALLOWED_MARK START_MARKS "/allowed" /* A successor cannot tell a typed --requeue. */

static const char *run_of(const struct job_step *step)
{
    return rundir_path(step->task->settings->rundir);
}

static const char *name_own(char path[PATH_MAX], const char *run, const char *name)
{
    snprintf(path, PATH_MAX, "%s/%s", run, name);
    return path;
}

static bool has_mark(const char *run, const char *name)
{
    return access(name_own((char[PATH_MAX]){0}, run, name), F_OK) == 0;
}

static int set_mark(const char *run, const char *name, bool is_set, struct error *error)
{
    char path[PATH_MAX];
    name_own(path, run, name);
    if (is_set)
        return file_replace(path, "", 0, error);
    unlink(path); /* A mark that stays only leads to a status other than 0. */
    return ONWARD_OK;
}

static bool has_state(const struct job_step *step)
{
    const struct task *task = step->task;
    return step_recipe_is_used(step) || task->starts.earlier_step > 0 ||
           task->starts.best_step > 0 || task->watch.status.step > 0;
}

static bool is_barred(const struct job_step *step)
{
    const char *run = run_of(step);
    bool may_train = step->record.layout.rank_count > 0 || has_mark(run, START_MAY_TRAIN);
    return has_mark(run, START_BEGUN) && !has_state(step) && !has_mark(run, ALLOWED_MARK) &&
           (!may_train || step->start.is_declined || has_mark(run, START_UNSAVED));
}

int step_repeat_open(const struct job_step *step, struct error *error)
{
    char path[PATH_MAX];
    const struct supervise_settings *settings = step->task->settings;
    if (!settings->saves_ranks)
        return ONWARD_OK;
    name_own(path, run_of(step), START_MARKS);
    if (settings->succession.won.term == 0)
        file_remove_tree(path);
    int code = file_make_directories(path, error);
    return code == ONWARD_OK && (settings->job.repeats_blindly || doubt_is_accepted())
               ? set_mark(run_of(step), ALLOWED_MARK, true, error)
               : code;
}

int step_repeat_doubt(const char *run, struct error *error)
{
    static const char text[] = "the program was started again without a saved state, and may have "
                               "written its outputs twice; --requeue allows such a start\n";
    char path[PATH_MAX];
    if (!has_mark(run, START_BEGUN) || has_mark(run, ALLOWED_MARK))
        return ONWARD_OK;
    int code = file_make_directories(name_own(path, run, DOUBT_FOLDER), error);
    return code == ONWARD_OK
               ? file_replace(name_own(path, run, DOUBT_NAME), text, sizeof text - 1, error)
               : code;
}

bool step_repeat_is_refused(const struct job_step *step)
{
    return !step->task->settings->restarts_blindly && is_barred(step);
}

int step_repeat_allow(const struct job_step *step, struct error *error)
{
    struct task *task = step->task;
    if (has_state(step) || task->settings->restarts_blindly)
        return ONWARD_OK;
    if (task->supervisor.next.is_planned || !step_repeat_is_refused(step))
        return step_repeat_doubt(run_of(step), error);
    task->result->cannot_go_on = true;
    return error_set(error, ONWARD_ERR_IO,
                     "the program is not started again: " STEP_REPEAT_REFUSAL);
}

int step_repeat_note_begun(const struct job_step *step, bool has_begun, struct error *error)
{
    return step->task->settings->saves_ranks && !has_state(step)
               ? set_mark(run_of(step), START_BEGUN, has_begun, error)
               : ONWARD_OK;
}

void step_repeat_conclude(const struct job_step *step)
{
    struct supervise_result *result = step->task->result;
    const char *run = run_of(step);
    if (has_state(step) || has_mark(run, ALLOWED_MARK))
        set_mark(run, DOUBT_NAME, false, NULL);
    if (has_state(step) || !strcmp(result->state, "complete"))
        set_mark(run, START_BEGUN, false, NULL);
    if (result->cannot_go_on || !is_barred(step))
        return;
    result->cannot_go_on = true;
    if (step->task->settings->job.requeues && !result->was_asked_to_stop &&
        (result->exit_code == EXIT_RESUMABLE || result->exit_code == EXIT_TOO_FEW))
        say("the job is not requeued for this command: " STEP_REPEAT_REFUSAL);
}
