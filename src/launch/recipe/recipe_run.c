/* recipe_run.c - see recipe_run.h. */
#include "launch/recipe/recipe_run.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/doubt.h"
#include "base/say.h"
#include "launch/batch/batch.h"
#include "launch/follow/event.h"
#include "launch/recipe/lammps_plan.h"
#include "launch/recipe/output_cut.h"
#include "launch/recipe/own_output.h"
#include "launch/recipe/recipe_file.h"
#include "launch/recipe/recipe_find.h"
#include "launch/recipe/remade_input.h"
#include "launch/recipe/restart_note.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

static const double default_stop_s = 60;
static const char declined_file[] = "recipe.declined"; /* in the run directory, with the warning */

bool recipe_run_is(const struct recipe_run *run, const char *flag_of_state)
{
    return json_is_true(json_object_get(run->state, flag_of_state));
}

static bool is_followed(const struct recipe_run *run)
{
    return recipe_run_is(run, "is_followed");
}

static bool is_overwritten(const struct recipe_run *run)
{
    return !strcmp(event_text(json_object_get(run->use.recipe, "restart"), "whole"), "after_stop");
}

static void set(struct recipe_run *run, const char *key, json_t *value)
{
    json_object_set_new(run->state, key, value);
}

static int save(struct recipe_run *run, struct error *error)
{
    bool is_whole = json_object_get(run->state, "before") && json_object_get(run->state, "marks");
    return run_file_save(run->folder, RECIPE_STATE_FILE, is_whole ? json_incref(run->state) : NULL,
                         error);
}

static void warn(struct recipe_run *run, const char *text)
{
    json_array_append_new(run->warnings, json_string_nocheck(text));
}

static void evaluate(struct recipe_run *run)
{
    json_t *given = json_object();
    json_object_set_new(given, "folder", json_string_nocheck(run->folder));
    if (*run->restart.path)
        json_object_set_new(given, "restart", json_string_nocheck(run->restart.path));
    if (*run->restart.step)
        json_object_set_new(given, "step", json_string(run->restart.step));
    recipe_use_evaluate(&run->use, given);
    json_decref(given);
}

static void mark_outputs(struct recipe_run *run)
{
    set(run, "marks", output_cut_mark(&run->use));
    set(run, "output_bytes", json_integer(run->owns_output ? own_output_bytes() : 0));
}

/* ---- the task ---- */

/* That recipe needs no notes, which a task of release 0.6 and a static LAMMPS both lack. */
static int take_former_recipe(struct recipe_use *use, struct error *error)
{
    strncat(use->path, ".0.6", sizeof use->path - strlen(use->path) - 1);
    recipe_use_clear(use);
    return recipe_file_read(use->path, &use->recipe, error);
}

int recipe_run_check(struct recipe_use *use, json_t *warnings, struct error *error)
{
    bool is_lammps = recipe_use_is_lammps(use);
    int code = (is_lammps ? lammps_plan_check : recipe_use_check)(use, warnings, error);
    if (code != ONWARD_OK || !restart_note_is_wanted(use))
        return code;
    code = restart_note_check_program(use, error);
    if (code == ONWARD_OK || !is_lammps || (code = take_former_recipe(use, error)) != ONWARD_OK)
        return code;
    json_array_clear(warnings);
    recipe_use_evaluate(use, NULL);
    return recipe_use_check(use, warnings, error);
}

static int decline(struct recipe_run *run, const char *path, const char *reason,
                   struct error *error)
{
    char text[ERROR_TEXT_BYTES];
    snprintf(text, sizeof text,
             "%.340s. The recipe %.40s cannot continue that, so the command runs as "
             "without onward: a failure or the time limit ends it",
             reason, basename(run->use.name));
    json_array_clear(run->warnings);
    warn(run, text);
    run->is_declined = true;
    recipe_use_clear(&run->use);
    return file_replace(path, text, strlen(text), error);
}

static void recall_decline(struct recipe_run *run, const char *path)
{
    char *text = recipe_use_read(path, 0);
    if ((run->is_declined = text != NULL))
        warn(run, text);
    free(text);
}

/* The user hears of these at the start, and the task's status tells of one that has come true. */
static int tell_doubts(struct recipe_run *run, bool is_restart, struct error *error)
{
    char text[ERROR_TEXT_BYTES], path[PATH_MAX];
    const json_t *doubts = json_object_get(run->use.recipe, "doubts");
    for (size_t i = 0; i < json_array_size(doubts); i++) {
        const json_t *doubt = json_array_get(doubts, i);
        const char *after = event_text(doubt, "after"), *what = event_text(doubt, "text");
        if (!recipe_use_applies(&run->use, doubt))
            continue;
        snprintf(text, sizeof text, "after a %s, %.500s%s", after, what,
                 is_restart
                     ? "\n"
                     : ". The task then ends with status 1, unless it has " DOUBT_ACCEPTANCE);
        if (!is_restart)
            warn(run, text);
        else if (recipe_run_is(run, "is_running") || strcmp(after, "failure") != 0)
            return file_join(path, sizeof path, run->folder, "../" DOUBT_FILE, error) == ONWARD_OK
                       ? file_replace(path, text, strlen(text), error)
                       : error->code;
    }
    return ONWARD_OK;
}

static int begin_task(struct recipe_run *run, struct error *error)
{
    evaluate(run); /* The check may have chosen another recipe. */
    int code = tell_doubts(run, false, error);
    if (code == ONWARD_OK)
        code = file_make_directories(run->folder, error);
    if (code == ONWARD_OK)
        code = own_output_restore(run->folder, &run->owns_output, error);
    if (code == ONWARD_OK && batch_now())
        code = remade_input_keep(&run->use, run->folder, error);
    run->state = json_object();
    set(run, "is_followed", json_boolean(restart_note_is_wanted(&run->use)));
    set(run, "name", json_string(run->use.name));
    set(run, "before", is_overwritten(run) ? json_object() : restart_set_list_old(&run->use));
    mark_outputs(run);
    return code == ONWARD_OK ? save(run, error) : code;
}

int recipe_run_open(struct recipe_run *run, const char *run_path, uint32_t command, bool is_new,
                    struct error *error)
{
    char path[PATH_MAX], declined[PATH_MAX];
    struct error fault;
    int code = file_join(run->folder, sizeof run->folder, run_path, RECIPE_FOLDER, error);
    if (code == ONWARD_OK)
        code = file_join(path, sizeof path, run->folder, RECIPE_STATE_FILE, error);
    if (code == ONWARD_OK)
        code = file_join(declined, sizeof declined, run_path, declined_file, error);
    if (code != ONWARD_OK)
        return code;
    run->warnings = json_array();
    if (!is_new && access(path, F_OK) != 0) {
        recall_decline(run, declined);
        return ONWARD_OK;
    }
    if (!is_new && !*event_text(run->state = run_file_load(run->folder, RECIPE_STATE_FILE), "name"))
        return error_set(error, ONWARD_ERR_CORRUPT, "%.500s: expected the recipe's state", path);
    code = recipe_find(&run->use, command,
                       is_new ? getenv(RECIPE_VARIABLE) : event_text(run->state, "name"), error);
    if (code == ONWARD_OK && !is_new && recipe_use_is_lammps(&run->use) && !is_followed(run))
        code = take_former_recipe(&run->use, error);
    if (code != ONWARD_OK || !run->use.recipe)
        return code;
    evaluate(run);
    if (is_new && recipe_run_check(&run->use, run->warnings, &fault) != ONWARD_OK)
        return decline(run, declined, fault.text, error);
    return is_new ? begin_task(run, error)
                  : own_output_restore(run->folder, &run->owns_output, error);
}

void recipe_run_close(struct recipe_run *run)
{
    struct error error;
    if (run->use.recipe && recipe_run_is(run, "is_finished")) {
        kept_files_forget(run->folder);
        restart_set_prune(&run->use, 0);
        if (!batch_now()) /* No requeue will run the line again. */
            own_output_forget(run->folder);
    }
    if (run->state && own_output_keep(run->folder, &error) != ONWARD_OK)
        say("warning: after a requeue the output will lack this part: %s", error.text);
    recipe_use_clear(&run->use);
    json_decref(run->state);
    json_decref(run->warnings);
    run->state = run->warnings = NULL;
}

void recipe_run_pass_over(const char *run_path)
{
    char folder[PATH_MAX];
    struct error error;
    if (file_join(folder, sizeof folder, run_path, RECIPE_FOLDER, NULL) == ONWARD_OK &&
        access(folder, F_OK) == 0 &&
        own_output_restore(folder, &(bool){false}, &error) != ONWARD_OK)
        say("warning: the command's output is missing: %s", error.text);
}

/* ---- a stop ---- */

const json_t *recipe_run_stop(const struct recipe_run *run)
{
    const json_t *stop = json_object_get(run->use.recipe, "stop");
    return stop && recipe_use_applies(&run->use, stop) ? stop : NULL;
}

struct stop_times recipe_run_times(const struct recipe_run *run, double allocation_s)
{
    const json_t *stop = recipe_run_stop(run), *guess = json_object_get(stop, "seconds");
    return (struct stop_times){
        .guess_s = guess  ? json_number_value(guess)
                   : stop ? default_stop_s
                          : 0,
        .looks_every_s = json_number_value(json_object_get(stop, "looks_every")),
        .longest_s = json_number_value(json_object_get(run->state, "stop_s")),
        .allocation_s = allocation_s,
        .loses_all = is_overwritten(run)};
}

/* Writes "" if the recipe has no such file. */
static int name_stop_file(const struct recipe_run *run, char path[PATH_MAX], struct error *error)
{
    const char *form = event_text(recipe_run_stop(run), "file");
    *path = '\0';
    if (!*form || recipe_use_path(&run->use, form, NULL, path))
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_INPUT,
                     "%.300s: file: `%.200s': expected a value for each name in it", run->use.path,
                     form);
}

int recipe_run_write_stop_file(struct recipe_run *run, struct error *error)
{
    char path[PATH_MAX], text[ERROR_TEXT_BYTES];
    const char *given = event_text(recipe_run_stop(run), "text");
    int code = name_stop_file(run, path, error);
    if (code != ONWARD_OK || !*path || access(path, F_OK) == 0)
        return code;
    snprintf(text, sizeof text, "%.700s%s", given,
             *given && given[strlen(given) - 1] != '\n' ? "\n" : "");
    return file_replace_unsynced(path, text, strlen(text), NULL, error);
}

static int remove_stop_file(const struct recipe_run *run, struct error *error)
{
    char path[PATH_MAX];
    int code = name_stop_file(run, path, error);
    if (code == ONWARD_OK && *path && unlink(path) != 0 && errno != ENOENT)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "removing %.500s", path);
    return code;
}

/* ---- a start ---- */

static struct restart_search plan_search(const struct recipe_run *run, int64_t closed_ns)
{
    int64_t stored_ns = event_number(run->state, "closed_ns");
    return (struct restart_search){.use = &run->use,
                                   .before = json_object_get(run->state, "before"),
                                   .closed_ns = closed_ns > stored_ns ? closed_ns : stored_ns};
}

static int find_whole(struct recipe_run *run, struct error *error)
{
    char text[PATH_MAX + 100];
    struct restart_search search =
        plan_search(run, recipe_run_is(run, "is_running") ? 0 : INT64_MAX);
    search.set_aside = json_array();
    int code = restart_set_find(&search, &run->restart, error);
    for (size_t i = 0; i < json_array_size(search.set_aside); i++) {
        snprintf(text, sizeof text, "%.300s may be cut short, and has got the ending .torn",
                 json_string_value(json_array_get(search.set_aside, i)));
        warn(run, text);
    }
    json_decref(search.set_aside);
    run->begun_with_ns = run->restart.written_ns;
    set(run, "closed_ns", json_integer(run->restart.written_ns));
    return code;
}

static int find_kept(struct recipe_run *run, struct error *error)
{
    int code = (recipe_run_is(run, "is_running") ? kept_files_put_back : kept_files_take)(
        &run->use, run->folder, run->pulse, error);
    run->begun_with_ns = kept_files_newest_ns(&run->use, run->restart.path);
    if (!recipe_run_is(run, "has_stopped"))
        *run->restart.path = '\0';
    return code;
}

/* The code's first rank puts the files back. */
static int find_noted(struct recipe_run *run, struct error *error)
{
    int code = restart_note_find(&run->use, &run->restart, error);
    run->begun_with_ns = run->restart.written_ns;
    return code == ONWARD_OK ? restart_note_plan(&run->use, error) : code;
}

/* After an orderly end, only another run can hold the lock. */
static int shed_lock(const struct recipe_run *run, struct error *error)
{
    char path[PATH_MAX];
    const char *form = event_text(run->use.recipe, "locks");
    return *form && recipe_run_is(run, "is_running") && recipe_use_path(&run->use, form, NULL, path)
               ? kept_files_shed_lock(path, run->pulse, error)
               : ONWARD_OK;
}

/* The code moves the older version aside before it writes such a file, so that version is whole. */
static int replace_rewritten(const struct recipe_run *run, struct error *error)
{
    char path[PATH_MAX], older[PATH_MAX], torn[PATH_MAX + 8];
    const json_t *items = json_object_get(run->use.recipe, "rewritten");
    for (size_t i = 0; recipe_run_is(run, "is_running") && i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        if (!recipe_use_path(&run->use, event_text(item, "file"), NULL, path) ||
            !recipe_use_path(&run->use, event_text(item, "older"), NULL, older))
            continue;
        snprintf(torn, sizeof torn, "%s.torn", path);
        if ((rename(path, torn) != 0 && errno != ENOENT) ||
            (link(older, path) != 0 && errno != ENOENT))
            return error_set_errno(error, ONWARD_ERR_IO, errno, "replacing %.500s", path);
    }
    return ONWARD_OK;
}

int recipe_run_prepare(struct recipe_run *run, struct recipe_start *start, struct error *error)
{
    start->words = NULL;
    int code = (is_followed(run)      ? find_noted
                : is_overwritten(run) ? find_kept
                                      : find_whole)(run, error);
    if (code == ONWARD_OK && !*run->restart.path && recipe_run_is(run, "has_stopped"))
        return error_set(error, ONWARD_ERR_INPUT,
                         "the restart files of the last stop are gone: expected those that %.400s "
                         "names, or a new task",
                         run->use.path);
    if (recipe_run_is(run, "has_stopped") && !recipe_run_is(run, "is_running") &&
        run->begun_with_ns != event_number(run->state, "stopped_ns"))
        warn(run, "the restart files have changed since the stop, and may be those of another run");
    evaluate(run);
    bool is_back = is_overwritten(run) || !*run->restart.path;
    /* Even an orderly stop may leave frames behind the code's last restart. */
    if (code == ONWARD_OK && (recipe_run_is(run, "is_running") || !is_back))
        code = output_cut(&run->use, json_object_get(run->state, "marks"), is_back, run->folder,
                          run->pulse, error);
    if (code == ONWARD_OK && recipe_run_is(run, "is_running") && is_back && run->owns_output)
        code = own_output_cut(event_number(run->state, "output_bytes"), run->folder, error);
    if (code == ONWARD_OK) /* A stop file of an earlier run would end this one at once. */
        code = remove_stop_file(run, error);
    if (code == ONWARD_OK)
        code = shed_lock(run, error);
    if (code == ONWARD_OK)
        code = replace_rewritten(run, error);
    if (code == ONWARD_OK && *run->restart.path)
        code = tell_doubts(run, true, error);
    if (code == ONWARD_OK)
        code = recipe_change(&run->use, &run->restart, run->folder, start, error);
    if (code != ONWARD_OK)
        return code;
    set(run, "is_running", json_true());
    return save(run, error);
}

/* ---- its end ---- */

static bool is_stop_status(const struct recipe_run *run, int status)
{
    const json_t *list = json_object_get(json_object_get(run->use.recipe, "stop"), "status");
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_number_value(json_array_get(list, i)) == status)
            return true;
    return false;
}

static enum recipe_sign read_sign(const struct recipe_run *run)
{
    const json_t *tests = json_object_get(run->use.recipe, "finished");
    for (size_t i = 0; i < json_array_size(tests); i++)
        if (recipe_use_applies(&run->use, json_array_get(tests, i)))
            return recipe_use_holds(&run->use, tests) ? SIGN_FINISHED : SIGN_UNFINISHED;
    return SIGN_NONE;
}

/* Returns the time of the restart that the newest start has written, or 0. */
static int64_t find_written_ns(const struct recipe_run *run, int64_t closed_ns)
{
    struct restart_search search = plan_search(run, closed_ns);
    struct restart_set newest = {.written_ns = 0};
    if (is_followed(run))
        restart_note_find(&run->use, &newest, NULL);
    else if (is_overwritten(run))
        newest.written_ns = kept_files_newest_ns(&run->use, newest.path);
    else
        restart_set_find(&search, &newest, NULL); /* The next start reports an error. */
    return newest.written_ns != run->begun_with_ns ? newest.written_ns : 0;
}

enum recipe_end recipe_run_end(struct recipe_run *run, int status, double stop_s, double stuck_s)
{
    struct error error;
    int64_t closed_ns = (int64_t)((clock_since_1970_s() - stuck_s) * 1e9);
    int64_t written_ns = find_written_ns(run, INT64_MAX);
    struct end_facts facts = {.status = status,
                              .is_stop_status = is_stop_status(run, status),
                              .was_asked = stop_s > 0,
                              .has_own_limit = recipe_use_says(&run->use, "own_limit"),
                              .has_written = written_ns != 0,
                              .sign = read_sign(run)};
    enum recipe_end end = recipe_stop_judge(&facts);
    run->has_progressed =
        end != END_BROKEN || (!is_overwritten(run) && find_written_ns(run, closed_ns) != 0);
    double longest_s = json_number_value(json_object_get(run->state, "stop_s"));
    /* A code that was killed for being late needs longer than it got. */
    set(run, "stop_s", json_real(fmax(longest_s, end == END_STOPPED || status < 0 ? stop_s : 0)));
    set(run, "is_running", json_boolean(end == END_BROKEN));
    set(run, "is_finished", json_boolean(end == END_FINISHED));
    if (closed_ns > event_number(run->state, "closed_ns"))
        set(run, "closed_ns", json_integer(closed_ns));
    if (end == END_STOPPED) {
        set(run, "has_stopped", json_true());
        set(run, "stopped_ns", json_integer(written_ns));
    }
    if (end == END_STOPPED && is_overwritten(run))
        mark_outputs(run);
    if (save(run, &error) != ONWARD_OK ||
        (stop_s > 0 && remove_stop_file(run, &error) != ONWARD_OK))
        warn(run, error.text);
    return end;
}
