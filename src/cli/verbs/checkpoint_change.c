/* checkpoint_change.c - onward ckpt rm and export. */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/process/captured_command.h"
#include "base/say.h"
#include "cli/base/json_output.h"
#include "cli/start/script_start.h"
#include "cli/verbs/app.h"
#include "cli/verbs/checkpoint_verb.h"
#include "launch/programs/python_use.h"
#include "store/checkpoint/checkpoint.h"
#include "store/io/file.h"

/* An export must have time to read and write the whole model once. */
static const double export_limit_s = 3600;

static bool is_given(const struct ckpt_input *input, int64_t step)
{
    for (size_t i = 0; i < input->step_count; i++)
        if (input->steps[i] == step)
            return true;
    return false;
}

static const struct checkpoint_entry *entry_of(const struct checkpoint_entry *entries, size_t count,
                                               int64_t step)
{
    for (size_t i = 0; i < count; i++)
        if (entries[i].id.step == step)
            return &entries[i];
    return NULL;
}

static int check_all_there(const struct ckpt_input *input, const char *run,
                           const struct checkpoint_entry *entries, size_t count,
                           struct error *error)
{
    int code = ONWARD_OK;
    for (size_t i = 0; i < input->step_count && code == ONWARD_OK; i++)
        code = entry_of(entries, count, input->steps[i])
                   ? checkpoint_check_removal(run, input->steps[i], error)
                   : error_set(error, ONWARD_ERR_NOT_FOUND,
                               "%s/ckpt: no checkpoint of step %" PRId64
                               "; `onward ckpt ls' lists them",
                               run, input->steps[i]);
    return code;
}

/* Returns whether a restorable checkpoint would remain. Checkpoints that are marked as failed or
 * belong to another task do not count, because a resume skips them. */
static bool whole_one_stays(const struct ckpt_input *input, const char *run,
                            const struct checkpoint_entry *entries, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (entries[i].usable && !is_given(input, entries[i].id.step) &&
            checkpoint_verify(run, entries[i].id.step, input->task.task, NULL) == ONWARD_OK)
            return true;
    return false;
}

/* Returns whether a checkpoint to be removed may be intact. An earlier failed restore or a read
 * error does not prove damage. */
static bool whole_one_goes(const struct ckpt_input *input, const char *run)
{
    for (size_t i = 0; i < input->step_count; i++) {
        int code = checkpoint_verify(run, input->steps[i], input->task.task, NULL);
        if (code != ONWARD_ERR_CORRUPT && code != ONWARD_ERR_OTHER_TASK)
            return true;
    }
    return false;
}

/* A running task needs its newest usable checkpoint. */
static int check_not_in_use(const struct ckpt_input *input, const struct rundir *rundir,
                            const struct checkpoint_entry *entries, size_t count,
                            struct error *error)
{
    bool owned = false;
    int code = rundir_is_owned(rundir, &owned, error);
    for (size_t i = 0; i < count && code == ONWARD_OK && owned; i++) {
        if (!entries[i].usable)
            continue;
        if (is_given(input, entries[i].id.step))
            code = error_set(error, ONWARD_ERR_INPUT,
                             "step %" PRId64 " is the newest checkpoint of task %s, which is "
                             "running: removed only with --force",
                             entries[i].id.step, input->task.task);
        break;
    }
    return code;
}

static int check_removal(const struct ckpt_input *input, const struct rundir *rundir,
                         const struct checkpoint_entry *entries, size_t count, struct error *error)
{
    const char *run = rundir_path(rundir);
    int code = check_all_there(input, run, entries, count, error);
    if (code != ONWARD_OK || input->force)
        return code;
    if (!whole_one_stays(input, run, entries, count) && whole_one_goes(input, run))
        return error_set(error, ONWARD_ERR_INPUT,
                         "no checkpoint of task %s that is whole and did not fail would be left: "
                         "removed only with --force",
                         input->task.task);
    return check_not_in_use(input, rundir, entries, count, error);
}

/* Removes the given checkpoints and lists them in `removed`. Stops at the first failure. */
static int remove_all(const struct ckpt_input *input, const char *run,
                      const struct checkpoint_entry *entries, size_t count, json_t *removed,
                      struct error *error)
{
    for (size_t i = 0; i < input->step_count; i++) {
        int64_t step = input->steps[i];
        uint64_t bytes = entry_of(entries, count, step)->bytes;
        int code = checkpoint_remove(run, step, error);
        if (code != ONWARD_OK)
            return code;
        if (!input->task.json)
            printf("removed the checkpoint of step %" PRId64 ", %" PRIu64 " bytes\n", step, bytes);
        json_array_append_new(
            removed, json_pack("{s:I, s:I}", "step", (json_int_t)step, "bytes", (json_int_t)bytes));
    }
    return ONWARD_OK;
}

int ckpt_remove(const struct ckpt_input *input, const struct rundir *rundir)
{
    const char *run = rundir_path(rundir);
    struct checkpoint_entry *entries = NULL;
    size_t count = 0;
    struct error error;
    int code = checkpoint_list(run, input->task.task, &entries, &count, &error);
    if (code != ONWARD_OK)
        return say_error(&error);
    json_t *removed = json_array();
    code = check_removal(input, rundir, entries, count, &error);
    if (code == ONWARD_OK)
        code = remove_all(input, run, entries, count, removed, &error);
    free(entries);
    if (code != ONWARD_OK) {
        json_decref(removed);
        return say_error(&error);
    }
    if (input->task.json)
        return print_json(json_pack("{s:o}", "removed", removed));
    json_decref(removed);
    return finish_output(0);
}

static bool ends_in(const char *path, const char *wanted)
{
    const char *ending = strrchr(path, '.');
    return ending && strcasecmp(ending, wanted) == 0;
}

bool ckpt_is_safetensors(const char *path)
{
    return ends_in(path, ".safetensors");
}

/* Returns the app that writes files with this name's ending, or NULL. */
static const struct app *find_exporter(const char *place)
{
    const struct app *const *app = apps;
    while (*app && !((*app)->export_ending && ends_in(place, (*app)->export_ending)))
        app++;
    return *app;
}

/* Without a given step, the app chooses the model. */
static int export_model(const struct app *app, const struct ckpt_input *input, const char *run,
                        const char *place, struct error *error)
{
    char model[PATH_MAX], name[64] = ".";
    if (input->step_count > 0)
        snprintf(name, sizeof name, "ckpt/step-%08" PRId64 ".h5", input->steps[0]);
    int code = file_join(model, sizeof model, run, name, error);
    return code == ONWARD_OK ? app->export_model(model, place, export_limit_s, error) : code;
}

/* The script's own Python joins the ranks' pieces, which it reads from a plain copy beside `place`.
 */
static int export_script(const struct ckpt_input *input, const char *python, const char *run,
                         int64_t step, const char *place, struct error *error)
{
    char entry[PATH_MAX], copy[PATH_MAX + 32];
    snprintf(copy, sizeof copy, "%s.%ld.npz", place, (long)getpid());
    int code = python_find_entry(entry, sizeof entry, error);
    if (code == ONWARD_OK)
        code = checkpoint_export(run, step, copy, false, error);
    if (code != ONWARD_OK)
        return code;
    char *command[] = {(char *)python, entry,         (char *)"--export",   (char *)run,
                       copy,           (char *)place, (char *)input->model, NULL};
    code = captured_run_own(command, export_limit_s, "the model could not be exported", error);
    unlink(copy);
    return code;
}

static int export_safetensors(const struct ckpt_input *input, const struct rundir *rundir,
                              int64_t step, const char *place, struct error *error)
{
    struct task_record record;
    const char *run = rundir_path(rundir);
    int code = rundir_read_task(rundir, &record, error);
    if (code != ONWARD_OK)
        return code;
    char found[PATH_MAX];
    const char *python =
        step_record_find_python(run, found, sizeof found) ? found : script_start_python(&record);
    code = python ? export_script(input, python, run, step, place, error)
                  : checkpoint_export_model(run, step, input->model, place, input->force, error);
    task_record_clear(&record);
    return code;
}

static int export_step(const struct ckpt_input *input, const struct rundir *rundir,
                       const char *place, int64_t *step, struct error *error)
{
    const char *run = rundir_path(rundir);
    int code = ckpt_choose_step(input, run, step, error);
    if (code == ONWARD_OK && ckpt_is_safetensors(input->output))
        return export_safetensors(input, rundir, *step, place, error);
    return code == ONWARD_OK ? checkpoint_export(run, *step, input->output, input->force, error)
                             : code;
}

int ckpt_export(const struct ckpt_input *input, const struct rundir *rundir)
{
    const char *run = rundir_path(rundir);
    struct stat status = {0};
    struct error error;
    char place[PATH_MAX], folder[PATH_MAX];
    int64_t step = -1;
    bool is_folder_new = ckpt_is_safetensors(input->output) && /* from_pretrained takes a folder */
                         file_parent(folder, sizeof folder, input->output, NULL) == ONWARD_OK &&
                         mkdir(folder, 0755) == 0;
    int code = checkpoint_export_place(place, input->output, input->force, &error);
    const struct app *app = code == ONWARD_OK ? find_exporter(place) : NULL;
    if (code == ONWARD_OK)
        code = app ? export_model(app, input, run, place, &error)
                   : export_step(input, rundir, place, &step, &error);
    if (code != ONWARD_OK && is_folder_new)
        rmdir(folder);
    if (code != ONWARD_OK)
        return say_error(&error);
    stat(input->output, &status);
    if (input->task.json)
        return print_json(json_pack("{s:o?, s:s, s:I}", "step",
                                    step < 0 ? NULL : json_integer(step), "file", input->output,
                                    "bytes", (json_int_t)status.st_size));
    if (step < 0)
        printf("the model is in %s, %lld bytes\n", input->output, (long long)status.st_size);
    else
        printf("step %" PRId64 " is in %s, %lld bytes\n", step, input->output,
               (long long)status.st_size);
    return finish_output(0);
}
