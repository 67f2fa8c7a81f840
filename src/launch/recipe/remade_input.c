/* remade_input.c - see remade_input.h. */
#include "launch/recipe/remade_input.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/process/captured_command.h"
#include "base/recipe_notes.h"
#include "base/say.h"
#include "launch/follow/event.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

static const char record_name[] = "remade.json";
static const double compare_limit_s = 300;

/* The copy has the input's ending, by which a code may know its format. */
static int name_copy(const char *folder, const char *path, char copy[PATH_MAX], struct error *error)
{
    char name[NAME_MAX + 1];
    snprintf(name, sizeof name, "first.%s", basename(path));
    return file_join(copy, PATH_MAX, folder, name, error);
}

int remade_input_keep(const struct recipe_use *use, const char *folder, struct error *error)
{
    char path[PATH_MAX], real[PATH_MAX], copy[PATH_MAX];
    const json_t *remade = json_object_get(use->recipe, "remade");
    if (!remade || !recipe_use_path(use, event_text(remade, "file"), NULL, path) ||
        !realpath(path, real))
        return ONWARD_OK;
    int code = name_copy(folder, real, copy, error);
    if (code == ONWARD_OK)
        code = kept_files_copy(real, copy, (struct pulse){.beat = NULL}, error);
    if (code != ONWARD_OK)
        return code;
    return run_file_save(folder, record_name,
                         json_pack("{s:s, s:s, s:s}", "path", real, "program",
                                   use->words[use->program], "same", event_text(remade, "same")),
                         error);
}

bool remade_input_is_kept(const char *run_path)
{
    char path[PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/" RECIPE_FOLDER "/%s", run_path, record_name);
    return access(path, F_OK) == 0;
}

void remade_input_put_back(const char *run_path, double begin_s)
{
    char folder[PATH_MAX], copy[PATH_MAX];
    struct stat was, is;
    struct captured_result result;
    struct error error;
    if (file_join(folder, sizeof folder, run_path, RECIPE_FOLDER, NULL) != ONWARD_OK)
        return;
    json_t *record = run_file_load(folder, record_name);
    const char *path = event_text(record, "path");
    const char *command[] = {
        "sh", "-c", event_text(record, "same"), event_text(record, "program"), copy, path, NULL};
    if (stat(path, &is) == 0 && name_copy(folder, path, copy, NULL) == ONWARD_OK &&
        stat(copy, &was) == 0 && is.st_mtime != was.st_mtime &&
        (double)(is.st_mtime + 1) >= begin_s) {
        int code = captured_run((char *const *)command, compare_limit_s, &result, &error);
        if (code == ONWARD_OK && result.exit_status != 0)
            code = error_set(&error, ONWARD_ERR_INPUT, "expected only other seeds in it: %.*s",
                             (int)strcspn(result.output, "\n"), result.output);
        if (code == ONWARD_OK)
            code = kept_files_copy(copy, path, (struct pulse){.beat = NULL}, &error);
        say("%sthe job script has made %s anew: %s",
            code == ONWARD_OK ? "" : "warning: ", basename(path),
            code == ONWARD_OK ? "at most its seeds differ, so the first one is back" : error.text);
    }
    json_decref(record);
}
