/* verb_remove.c - onward rm: removes tasks, with their run directories and local copies. */
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/say.h"
#include "base/words.h"
#include "cli/base/options.h"
#include "cli/start/start.h"
#include "cli/verbs/task_choice.h"
#include "cli/verbs/task_options.h"
#include "cli/verbs/verb.h"
#include "launch/hosts/keepers.h"
#include "launch/outputs/line_files.h"
#include "launch/programs/find.h"
#include "store/copies/local_strays.h"
#include "store/io/file.h"
#include "store/rundir/rundir.h"

enum { KEY_COMPLETE = 1024 };

struct remove_input {
    struct task_names names;
    bool takes_complete;
};

static error_t parse_remove(int key, char *text, struct argp_state *state)
{
    struct remove_input *input = state->input;
    input->takes_complete |= key == KEY_COMPLETE;
    if (key == ARGP_KEY_SUCCESS && input->takes_complete && input->names.count > 0)
        options_refuse("rm: expected either --complete or a TASK, and not both");
    if (key == KEY_COMPLETE || (key == ARGP_KEY_SUCCESS && input->takes_complete))
        return 0;
    return task_parse_many("rm", key, text, state, &input->names);
}

static const struct argp_option table[] = {
    {"dir", 'd', "DIR", 0, "where run directories are (default $ONWARD_DIR or ./onward-runs)", 0},
    {"complete", KEY_COMPLETE, NULL, 0, "remove all complete tasks", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp remove_argp = {
    .options = table,
    .parser = parse_remove,
    .args_doc = "[TASK...]",
    .doc = "Removes each TASK that nobody runs: its run directory, with results, outputs and "
           "checkpoints, and its copies in the memory of its hosts. On a host that does not answer "
           "they go with the next start of any task there.",
};

static const double answer_limit_s = 10;

/* Other hosts hold copies of the task's state, and perhaps leftover processes. If a host does not
 * answer, the next start of any task there removes them. */
static void sweep_hosts(const struct task_record *record, const char *base)
{
    char keeper[PATH_MAX], names[256];
    struct words words = words_start(names, sizeof names);
    struct places places = {.list = NULL};
    struct error error = {.text = ""};
    if (!record->hosts || !*record->hosts)
        return;
    int code = find_own("onward-keeper", "ONWARD_KEEPER", keeper, sizeof keeper, &error);
    if (code == ONWARD_OK)
        code = start_open_places(&places, record, base, keeper, &error);
    if (code == ONWARD_OK)
        code = keepers_visit(&places, true, answer_limit_s, &error);
    for (uint32_t i = 0; i < places.count; i++)
        if (!places.list[i].usable)
            words_add(&words, "%s%s", words.used ? ", " : "", places.list[i].host.name);
    if (code != ONWARD_OK)
        say("rm %s: its copies on other hosts stay until the next start there: %s", record->task,
            error.text);
    else if (words.used > 0)
        say("rm %s: no answer from %s: its copies there stay until the next start of a task",
            record->task, names);
    places_close(&places);
}

/* rm owns the task during the removal, so that nobody can start it meanwhile. */
static int remove_task(const char *base, const char *task)
{
    struct rundir *rundir = NULL;
    struct task_record record = {.task = NULL};
    struct error error;
    int code = rundir_open_owned(base, task, NULL, &rundir, &error);
    if (code == ONWARD_ERR_NOT_FOUND)
        error_set(&error, code, "no task %s in %s", task, base);
    if (code == ONWARD_OK)
        code = rundir_read_task(rundir, &record, &error);
    if (code == ONWARD_OK) {
        sweep_hosts(&record, base);
        line_files_try(
            (struct line_call){.action = LINE_DISCARD, .run_directory = rundir_path(rundir)});
        file_remove_tree(rundir_path(rundir));
        local_remove_strays(record.copies.directory);
        if (access(rundir_path(rundir), F_OK) == 0)
            code = error_set(&error, ONWARD_ERR_IO, "%s: not all of it could be removed",
                             rundir_path(rundir));
    }
    task_record_clear(&record);
    rundir_close(rundir);
    return code == ONWARD_OK ? 0 : say_error(&error);
}

static int remove_complete(const char *base)
{
    int exit_code = 0;
    json_t *names = task_choice_list(base, "", TASKS_COMPLETE);
    for (size_t i = 0; i < json_array_size(names) && exit_code == 0; i++) {
        const char *task = json_string_value(json_array_get(names, i));
        if ((exit_code = remove_task(base, task)) == 0)
            say("removed %s", task);
    }
    json_decref(names);
    return exit_code;
}

static int remove_main(int argc, char **argv)
{
    char base[PATH_MAX];
    struct error error;
    struct remove_input input = {.takes_complete = false};
    int exit_code = 0;
    options_parse(&remove_argp, "onward rm", argc, argv, &input);
    if (rundir_base(input.names.directory, base, sizeof base, &error) != ONWARD_OK)
        exit_code = say_error(&error);
    if (exit_code == 0 && input.takes_complete)
        exit_code = remove_complete(base);
    for (int i = 0; i < input.names.count && exit_code == 0; i++)
        exit_code = remove_task(base, input.names.list[i]);
    free(input.names.list);
    return exit_code;
}

const struct verb verb_remove = {"rm", "remove tasks, with their results, outputs and checkpoints",
                                 remove_main};
