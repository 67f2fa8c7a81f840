/* same_inputs.c - see same_inputs.h. */
#include "launch/job/same_inputs.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/match.h"
#include "base/say.h"
#include "base/words.h"
#include "host/keeper/succession.h"
#include "launch/batch/batch.h"
#include "launch/job/job_outputs.h"
#include "launch/programs/find.h"
#include "launch/programs/first_programs.h"
#include "launch/programs/library_use.h"
#include "launch/programs/python_use.h"
#include "preload/files/first_versions.h"
#include "store/checkpoint/checkpoint.h"
#include "store/checkpoint/checkpoint_last.h"
#include "store/rundir/rundir_completion.h"

static void add_module(void *inputs, const char *name, const char *path)
{
    inputs_add_module(inputs, name, path);
}

static void add_library(void *inputs, const char *name, const char *path)
{
    if (library_is_users(path))
        inputs_add_module(inputs, name, path);
}

static void add_libraries(void *inputs, const char *word, const char *path, const json_t *entry)
{
    (void)word;
    if (json_object_get(entry, "word") && library_of_mpi_is_used(path))
        library_visit(path, add_library, inputs);
}

/* If a member starts the commands, the arguments up to the first "--" are its options. */
static void add_command(struct inputs *inputs, const struct task_record *record)
{
    char path[PATH_MAX];
    uint32_t first = task_record_find_mpirun_program(record);
    bool in_command = first > 0 || !task_kind_of(record)->starts_commands, is_program = true;
    for (uint32_t i = first; i < record->argument_count; i++) {
        const char *word = record->arguments[i];
        if (!in_command) {
            inputs_add_text(inputs, word);
            in_command = task_kind_of(record)->has_ranks && strcmp(word, "--") == 0;
            continue;
        }
        if (is_program && word[0] == '-' && i + 1 < record->argument_count) {
            inputs_add_text(inputs, word); /* an option of a program behind a colon */
            inputs_add_text(inputs, record->arguments[++i]);
            continue;
        }
        if (is_program && find_program(word, path, sizeof path, NULL) == ONWARD_OK)
            inputs_add_program(inputs, word, path);
        else
            inputs_add_argument(inputs, word);
        is_program = strcmp(word, ":") == 0;
    }
    if (in_command)
        python_visit_modules(record->arguments, record->argument_count, add_module, inputs);
}

/* Variables that say how a program runs, such as its threads or network, may change as its hosts
 * may. */
static void add_variables(struct inputs *inputs, const struct texts *mpirun)
{
    static const char *const of_the_machine[] = {
        "PATH=", "LD_",   "OMP_",    "KMP_",        "GOMP_",   "MKL_", "OPENBLAS_",
        "CUDA_", "NCCL_", "GLOO_",   "UCX_",        "FI_",     "PSM",  "OMPI_",
        "PMIX_", "PRTE_", "ONWARD_", "PYTHONPATH=", "TMPDIR=", NULL};
    char text[PATH_MAX];
    struct words variables = words_start(text, sizeof text);
    for (uint32_t i = 1; i < mpirun->count; i++) {
        const char *option = mpirun->at[i - 1], *word = mpirun->at[i];
        if ((!strcmp(option, "-x") || !strcmp(option, "--x")) && strchr(word, '=') &&
            !begins_with_any(word, of_the_machine))
            words_add(&variables, "%s%s", variables.used > 0 ? " " : "", word);
    }
    inputs_add_value(inputs, "-x", variables.used > 0 ? text : "not given");
}

static bool has_first_version(const void *context, const char *path)
{
    char real[PATH_MAX];
    struct stat status;
    const struct same_inputs *same = context;
    return *same->run && path_resolve(path, real) && first_versions_has_copy(same->run, real) &&
           !(same->refuses_made_inputs && stat(real, &status) == 0 &&
             (double)status.st_mtime + 1 >= job_outputs_begin_s());
}

/* A job of --grow is submitted by onward, and a job script may have `onward resume'. */
static bool is_automatic(const struct same_inputs *same)
{
    struct batch_job job;
    return same->is_requeued ||
           (batch_now() && batch_now()->find_job(&job) &&
            (getenv(BATCH_EXTRA_JOB) ||
             (job.restarts > 0 && first_programs_are_of_job(same->run, job.id))));
}

static void begin_first_versions(const struct same_inputs *same, const struct task_record *record)
{
    struct batch_job job;
    const struct task_kind *kind = task_kind_of(record);
    bool is_in_job = batch_now() && batch_now()->find_job(&job);
    unsetenv(FIRST_VERSIONS_VARIABLE); /* An enclosing task may have set these. */
    unsetenv(FIRST_VERSIONS_PRELOAD_VARIABLE);
    unsetenv(FIRST_VERSIONS_SETUP_VARIABLE);
    if (!kind->has_user_program)
        return;
    first_programs_begin(&(struct first_start){
        .run = same->run,
        .inputs = same->inputs,
        .job = is_in_job ? job.id : "-",
        .nodes = job_outputs_nodes(),
        .job_begin_s = is_in_job && !job.is_interactive ? job_outputs_begin_s() : 0,
        .has_shells = task_record_has_job_step(record),
        .takes_edits = !same->keeps_first_versions});
    uint32_t at = 0;
    while (kind->has_ranks && at < record->argument_count &&
           strcmp(record->arguments[at++], "--") != 0)
        continue;
    bool has_fixed_ranks = task_record_has_fixed_ranks(record);
    if (!(has_fixed_ranks && kind->saves_ranks) && at < record->argument_count)
        first_programs_preload(record->arguments[at], kind->links_library && !has_fixed_ranks);
}

void same_inputs_renew(struct same_inputs *same, const struct launch_options *options,
                       const struct task_record *record, bool again)
{
    inputs_destroy(same->inputs);
    same->inputs = inputs_create(record->program, record->config);
    add_command(same->inputs, record);
    if (same->has_same_words)
        inputs_trust_words(same->inputs);
    else if (task_kind_of(record)->has_mpirun_line)
        add_variables(same->inputs, &record->mpirun);
    else if (task_record_find_mpirun_program(record) > 0)
        add_variables(same->inputs,
                      &(struct texts){.at = record->arguments,
                                      .count = task_record_find_mpirun_program(record)});
    if (options->inputs.commands)
        inputs_add_mentioned(same->inputs, options->inputs.commands);
    if (options->inputs.lines)
        inputs_add_lines(same->inputs, options->inputs.lines);
    if (!again && task_kind_of(record)->has_user_program)
        inputs_add_standard_input(same->inputs);
    inputs_know_first_versions(
        same->inputs,
        (struct inputs_first_versions){has_first_version, same, same->keeps_first_versions});
    inputs_visit_files(same->inputs, add_libraries, same->inputs);
}

/* A Python program has read its inputs long ago, and waits for this launcher. */
void same_inputs_recall(struct same_inputs *same, const struct launch_options *options,
                        const struct task_record *record, const struct rundir *rundir)
{
    struct inputs_verdict verdict;
    snprintf(same->run, sizeof same->run, "%s", rundir_path(rundir));
    same->keeps_first_versions = true;
    bool has_read = !task_kind_of(record)->has_mpirun_line ||
                    python_is_resident(record->arguments, record->argument_count);
    if (!has_read)
        same_inputs_renew(same, options, record, true);
    begin_first_versions(same, record);
    if (!has_read && inputs_judge(same->inputs, rundir, false, &verdict, NULL) == ONWARD_OK &&
        verdict.is_changed)
        say("warning: task %s goes on with other inputs: %s", record->task, verdict.changes);
}

/* The verb may not have told a plain program from another one yet. */
void same_inputs_judge_line(const struct launch_options *options, const struct task_record *record,
                            const struct rundir *rundir, struct inputs_verdict *verdict)
{
    struct same_inputs same = {.has_same_words = true, .keeps_first_versions = true};
    struct task_record stored, line = *record;
    *verdict = (struct inputs_verdict){.is_changed = false}; /* The start reports any error. */
    if (rundir_read_task(rundir, &stored, NULL) != ONWARD_OK)
        return;
    line.program = stored.program;
    snprintf(same.run, sizeof same.run, "%s", rundir_path(rundir));
    same_inputs_renew(&same, options, &line, false);
    inputs_judge(same.inputs, rundir, true, verdict, NULL);
    same_inputs_close(&same);
    task_record_clear(&stored);
}

/* A verb with a list of commands compares them itself, when it puts them into the run directory. */
static bool has_other_commands(const struct launch_hooks *hooks, const struct rundir *rundir)
{
    struct error error;
    return hooks->prepare && hooks->prepare(hooks->prepare_context, rundir_path(rundir), &error) ==
                                 ONWARD_ERR_OTHER_TASK;
}

/* A result also depends on the files that no argument names, such as a config. Until the task is
 * complete, a person's start takes their edits. */
static bool has_outdated_result(const struct same_inputs *same, const struct rundir *rundir,
                                struct inputs_verdict *verdict)
{
    char names[sizeof verdict->changes / 2];
    struct run_completion completion;
    bool is_complete = false;
    rundir_read_completion(rundir, &completion, &is_complete, NULL);
    if (verdict->is_changed || !is_complete || same->is_passed_over || same->keeps_first_versions ||
        !first_programs_name_edits(rundir_path(rundir), names, sizeof names))
        return false;
    snprintf(verdict->changes, sizeof verdict->changes, "an edit of %s", names);
    return verdict->is_changed = true;
}

int same_inputs_collect(struct same_inputs *same, const struct launch_options *options,
                        const char *base, struct task_record *record, bool *again,
                        struct error *error)
{
    struct rundir *rundir;
    struct inputs_verdict verdict;
    const char *given = options->inputs.if_changed;
    int code = given && inputs_parse_rule(given, &same->rule)
                   ? ONWARD_OK
                   : inputs_default_rule(&same->rule, error);
    if (code != ONWARD_OK)
        return code;
    if (given &&
        task_record_has_fixed_ranks(record)) /* The ranks apply it to the files that they read. */
        setenv(INPUTS_RULE_VARIABLE, given, 1);
    setenv("ONWARD_DIR", base, 1); /* A directory that holds it is no input. */
    if (file_join(same->run, sizeof same->run, base, record->task, error) != ONWARD_OK)
        return error->code;
    same->keeps_first_versions = is_automatic(same);
    same_inputs_renew(same, options, record, *again);
    if (same->rule != INPUTS_AFRESH ||
        rundir_open_owned(base, record->task, NULL, &rundir, NULL) != ONWARD_OK)
        return ONWARD_OK; /* The start meets the same obstacle, or makes a new task. */
    code = inputs_judge(same->inputs, rundir, false, &verdict, error);
    bool is_changed =
        code == ONWARD_OK && (verdict.is_changed || has_outdated_result(same, rundir, &verdict) ||
                              (!*again && has_other_commands(&options->hooks, rundir)));
    if (is_changed)
        code = inputs_start_afresh(
            rundir, verdict.is_changed ? verdict.changes : "it has other commands", error);
    rundir_close(rundir);
    if (!is_changed)
        return code;
    same->keeps_first_versions = false;
    /* The comparison has copied what is known of the old task's files. */
    same_inputs_renew(same, options, record, *again);
    if (*again) {
        record->created = NULL;
        record->subtask_count = 0;
    }
    *again = false;
    return code;
}

static bool lacks_result(const struct rundir *rundir, const struct task_record *record)
{
    char path[PATH_MAX];
    return task_kind_of(record)->trains_model &&
           file_join(path, sizeof path, rundir_path(rundir), "result.h5", NULL) == ONWARD_OK &&
           access(path, F_OK) != 0;
}

/* No option can make a script's state fit other ranks, so the record must not take their number. */
static int check_ranks(const struct rundir *rundir, const struct task_record *there,
                       const struct task_record *record, bool goes_on, struct error *error)
{
    struct run_status status;
    if (!task_kind_of(there)->saves_ranks || task_record_has_job_step(there) ||
        task_record_has_job_step(record) || record->workers == there->workers ||
        rundir_read_status(rundir, &status, NULL) != ONWARD_OK || status.checkpoint_step <= 0 ||
        record->workers == status.workers || (!strcmp(status.state, "complete") && !goes_on))
        return ONWARD_OK;
    return error_set(
        error, ONWARD_ERR_INPUT,
        "task %s was saved with other ranks, %u where this command has %u: expected the "
        "same number, another --task, or --if-changed afresh",
        there->task, there->workers, record->workers);
}

static int refuse_going_on(const struct task_record *record, const struct checkpoint_last *last,
                           const char *changes, struct error *error)
{
    char remedy[128] = "";
    if (last->earlier_step >= 0)
        snprintf(remedy, sizeof remedy,
                 last->is_of_script
                     ? "--if-changed go-on (goes back to the checkpoint of step %lld), "
                     : "`onward resume --from %lld', ",
                 (long long)last->earlier_step);
    return error_set(
        error, ONWARD_ERR_OTHER_TASK,
        "the complete task %s cannot train on, since %s. It stays as it is%s%s. Expected "
        "%sanother task ID, or --if-changed afresh (removes the stored state)",
        record->task, last->obstacle, *changes ? ", although its inputs differ: " : "", changes,
        remedy);
}

int same_inputs_admit(struct same_inputs *same, const struct rundir *rundir,
                      struct task_record *record, bool again, struct error *error)
{
    struct task_record there;
    struct run_completion completion;
    struct inputs_verdict verdict = {.is_changed = false};
    bool is_complete = false;
    int code = rundir_read_task(rundir, &there, error);
    if (code != ONWARD_OK)
        return code;
    if (record->step_count < 0)
        record->step_count = there.step_count;
    code = check_ranks(rundir, &there, record, same->rule == INPUTS_GO_ON, error);
    task_record_clear(&there);
    if (code != ONWARD_OK)
        return code;
    rundir_read_completion(rundir, &completion, &is_complete, NULL);
    struct checkpoint_last last = {.step = -1};
    if (is_complete && task_kind_of(record)->has_user_program)
        checkpoint_last_judge(rundir_path(rundir), &last);
    /* Only a start that is refused here leaves the task complete. A script can go back instead. */
    bool is_stuck = *last.obstacle && !(last.is_of_script && last.earlier_step >= 0);
    if (is_stuck && !last.is_of_script && completion.step < record->step_count)
        return refuse_going_on(record, &last, "", error);
    enum inputs_rule rule = is_stuck ? INPUTS_REFUSE : same->rule;
    is_complete = is_complete && completion.step >= record->step_count;
    code = inputs_admit(same->inputs, rundir, rule, is_complete && !same->is_passed_over,
                        "--if-changed ", &verdict, error);
    if (code == ONWARD_OK && is_complete && has_outdated_result(same, rundir, &verdict) &&
        rule != INPUTS_GO_ON)
        code = inputs_refuse(rundir, &verdict, true, "--if-changed ", error);
    if (code == ONWARD_ERR_OTHER_TASK && *last.obstacle && verdict.is_changed)
        return refuse_going_on(record, &last, verdict.changes, error);
    if (code != ONWARD_OK || !is_complete)
        return code;
    bool lacks_output = (verdict.lacks_output && !again) || lacks_result(rundir, record);
    if (lacks_output && is_stuck && !last.is_of_script && !same->keeps_first_versions)
        return refuse_going_on(record, &last, "a file that it wrote is missing", error);
    if (lacks_output)
        say("task %s was complete, but a file that it wrote is missing: it writes that again",
            record->task);
    same->runs_again = lacks_output || verdict.is_changed;
    return ONWARD_OK;
}

bool same_inputs_hold(struct same_inputs *same, const struct rundir *rundir)
{
    struct inputs_verdict verdict;
    return inputs_judge(same->inputs, rundir, false, &verdict, NULL) == ONWARD_OK &&
           !verdict.is_changed;
}

static void look(void *context, struct display *display)
{
    struct same_inputs *same = context;
    inputs_watch(same->inputs, same->rundir, false);
    first_programs_add_started(same->run);
    if (same->hooks.look)
        same->hooks.look(same->hooks.look_context, display);
}

/* A script cannot come back to such a checkpoint, so the start takes the one before. */
static int set_export_aside(const struct rundir *rundir, const struct task_record *record,
                            struct error *error)
{
    struct checkpoint_last last = {.is_of_script = false};
    int64_t incarnation = 0, newest;
    if (task_record_has_fixed_ranks(record))
        checkpoint_last_judge(rundir_path(rundir), &last);
    if (!last.is_of_script)
        return ONWARD_OK;
    int code = rundir_newest_incarnation(rundir, &incarnation, error);
    if (code == ONWARD_OK)
        code =
            checkpoint_undo_after(rundir_path(rundir), last.step - 1, incarnation, &newest, error);
    if (code == ONWARD_OK)
        say("the checkpoint of step %lld serves only for an export, and is now in "
            "%s/ckpt.undone.%lld",
            (long long)last.step, rundir_path(rundir), (long long)incarnation);
    return code;
}

/* The completion record goes first. It must never stand beside inputs that have no result. Under
 * its other name it tells a Python loop that the task was complete. */
int same_inputs_keep(struct same_inputs *same, const struct rundir *rundir,
                     const struct task_record *record, struct launch_hooks *hooks,
                     struct error *error)
{
    char path[PATH_MAX], reopened[PATH_MAX];
    int code = file_join(path, sizeof path, rundir_path(rundir), "complete.json", error);
    if (code == ONWARD_OK)
        code = file_join(reopened, sizeof reopened, rundir_path(rundir), "reopened.json", error);
    if (code == ONWARD_OK && same->runs_again && rename(path, reopened) != 0)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    if (code == ONWARD_OK)
        code = set_export_aside(rundir, record, error);
    if (code == ONWARD_OK)
        code = rundir_update_command(rundir, record, error);
    if (code != ONWARD_OK)
        return code;
    inputs_keep(same->inputs, rundir, NULL); /* On a full disk, look() tries again. */
    snprintf(same->run, sizeof same->run, "%s", rundir_path(rundir));
    same->keeps_first_versions &= first_versions_has_mark(same->run, FIRST_VERSIONS_BEGUN);
    begin_first_versions(same, record);
    same->rundir = rundir;
    same->hooks = *hooks;
    hooks->look = look;
    hooks->look_context = same;
    return ONWARD_OK;
}

void same_inputs_close(struct same_inputs *same)
{
    if (same->rundir)
        inputs_watch(same->inputs, same->rundir, true);
    inputs_destroy(same->inputs);
    *same = (struct same_inputs){.inputs = NULL};
}
