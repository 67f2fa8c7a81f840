/* verb_resume.c - onward resume: starts a task again from its newest checkpoint, with the options
 * that the task keeps. New options override them. */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "base/say.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/options/launch_options.h"
#include "cli/start/start.h"
#include "cli/verbs/app.h"
#include "cli/verbs/standing.h"
#include "cli/verbs/task_choice.h"
#include "cli/verbs/task_options.h"
#include "cli/verbs/verb.h"
#include "host/keeper/succession.h"
#include "store/checkpoint/checkpoint.h"
#include "store/rundir/rundir_completion.h"

enum { KEY_FAILED = 1024, KEY_FROM };

struct resume_input {
    struct launch_options launch;
    int64_t from_step; /* -1: not given */
};

/* ---- an older checkpoint ----
 * --from makes an older checkpoint the newest state of a task. */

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

/* Changes nothing unless the checkpoint of `step` is whole and the task is not running. Later
 * checkpoints are moved to a folder beside the others, and a line says where. */
static int rewind_task(const char *base, const char *task, int64_t step, struct error *error)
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

/* ---- the verb ---- */

static error_t parse_resume(int key, char *text, struct argp_state *state)
{
    struct resume_input *input = state->input;
    struct launch_options *options = &input->launch;
    switch (key) {
    case KEY_FAILED:
        options->only_failed = true;
        return 0;
    case KEY_FROM:
        input->from_step = options_number("--from", text, 0, INT32_MAX);
        return 0;
    case ARGP_KEY_INIT:
        state->child_inputs[0] = options;
        return 0;
    case ARGP_KEY_ARG:
        if (options->task)
            options_refuse("resume: %s: expected one TASK, which is %s", text, options->task);
        options->task = text;
        return 0;
    case ARGP_KEY_END:
        options->task = task_choice_complete(
            "resume", &(struct task_options){options->directory, options->json, options->task},
            TASKS_RESUMABLE);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_child children[] = {{.argp = &launch_argp}, {.argp = NULL}};
static const struct argp_option option_table[] = {
    OPTIONS_FIRST("workers hosts dir min checkpoint from failed"),
    OPTIONS_WITHOUT("task"),
    {"from", KEY_FROM, "STEP", 0, "go back to the checkpoint of this step", 0},
    {"failed", KEY_FAILED, NULL, 0, "run the commands of a farm again that failed", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp resume_argp = {
    .options = option_table,
    .parser = parse_resume,
    .args_doc = "[TASK]",
    .doc = "Resumes TASK from its newest checkpoint, as it was started, except for what the "
           "options say.",
    .children = children,
};

static int read_record(const struct launch_options *options, char *base, size_t base_bytes,
                       struct task_record *record, struct error *error)
{
    const struct task_options task = {.directory = options->directory, .task = options->task};
    struct rundir *rundir = NULL;
    int code = rundir_base(options->directory, base, base_bytes, error);
    if (code == ONWARD_OK)
        code = standing_open(&task, &rundir, error);
    if (code == ONWARD_OK)
        code = rundir_check_trust(rundir, error);
    if (code == ONWARD_OK)
        code = rundir_read_task(rundir, record, error);
    if (code == ONWARD_OK)
        code = rundir_read_options(rundir, record, error);
    rundir_close(rundir);
    return code;
}

static bool has_file(const char *base, const char *task, const char *name)
{
    char path[2 * PATH_MAX];
    snprintf(path, sizeof path, "%s/%s/%s", base, task, name);
    return access(path, F_OK) == 0;
}

static bool is_done(const struct resume_input *input, const char *base, const char *task)
{
    return has_file(base, task, "complete.json") && has_file(base, task, "result.h5") &&
           input->launch.step_count < 0 && input->from_step < 0;
}

static int resume_recorded(struct resume_input *input, const char *base,
                           const struct task_record *record)
{
    struct launch_options *options = &input->launch;
    struct task_record again = *record;
    char run[PATH_MAX + RUNDIR_TASK_BYTES];
    const struct task_kind *kind = task_kind_of(record);
    if (kind->has_mpirun_line ? record->argument_count == 0 : !kind->member) {
        say("task %s was not started by onward: start it again in the way it was started",
            record->task);
        return EXIT_USAGE;
    }
    if (options->only_failed && !kind->counts_commands) {
        say("--failed: task %s is no farm, whose commands fail one by one", record->task);
        return EXIT_USAGE;
    }
    options->directory = base; /* absolute: the working directory changes */
    if (chdir(record->directory) != 0) {
        say("%s: %s: expected the directory in which task %s was started", record->directory,
            strerror(errno), record->task);
        return EXIT_USAGE;
    }
    snprintf(run, sizeof run, "%s/%s", base, record->task);
    launch_options_resume(options, &again, run, getenv(SUCCESSOR_VARIABLE) != NULL);
    const struct app *app = app_named(kind->name);
    int failed =
        app && app->check ? app->check(record, is_done(input, base, record->task), options) : 0;
    if (failed)
        return failed;
    struct error error;
    if (input->from_step >= 0 &&
        rewind_task(base, record->task, input->from_step, &error) != ONWARD_OK)
        return say_error(&error);
    return app && app->resume ? app->resume(options, &again) : start_task(options, &again, true);
}

static int resume_main(int argc, char **argv)
{
    struct resume_input input = {.from_step = -1};
    struct task_record record = {.task = NULL};
    struct error error;
    char base[PATH_MAX];
    launch_options_init(&input.launch);
    options_parse(&resume_argp, "onward resume", argc, argv, &input);
    int code = read_record(&input.launch, base, sizeof base, &record, &error);
    int exit_code = code == ONWARD_OK ? resume_recorded(&input, base, &record) : say_error(&error);
    task_record_clear(&record);
    launch_options_clear(&input.launch);
    return exit_code;
}

const struct verb verb_resume = {"resume", "continue a task that was stopped or died", resume_main};
