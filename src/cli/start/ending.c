/* ending.c - see ending.h. */
#include "cli/start/ending.h"

#include <dirent.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/doubt.h"
#include "base/portable.h"
#include "base/say.h"
#include "base/words.h"
#include "cli/base/json_output.h"
#include "cli/start/follower.h"
#include "cli/start/growing_job.h"
#include "cli/view/progress.h"
#include "launch/batch/batch.h"
#include "launch/follow/guesses.h"
#include "launch/job/next_job.h"
#include "launch/supervise/rehearsal.h"
#include "launch/task/notify.h"
#include "store/rundir/health_record.h"
#include "store/rundir/nan_record.h"
#include "store/rundir/rundir_completion.h"
#include "store/rundir/script_record.h"

enum { SHOWN_UNSAVED = 4 };

static const char *result_place(const struct rundir *rundir, char *path, size_t path_bytes)
{
    snprintf(path, path_bytes, "%s/result.h5", rundir_path(rundir));
    if (access(path, R_OK) != 0)
        snprintf(path, path_bytes, "%s", rundir_path(rundir));
    return path;
}

static json_t *metrics_json(const struct run_status *status)
{
    json_t *metrics = json_object();
    for (uint32_t i = 0; i < status->metric_count && i < RUNDIR_METRICS; i++)
        json_object_set_new(metrics, status->metrics[i].name, json_real(status->metrics[i].value));
    return metrics;
}

static int print_result_json(const struct supervise_result *result, const char *task,
                             const char *place)
{
    const struct run_status *status = &result->status;
    int printed = print_json(
        json_pack("{s:s, s:s, s:i, s:s, s:I, s:I, s:I, s:I, s:i, s:f, s:o, s:s}", "task", task,
                  "state", result->state, "exit_code", result->exit_code, "text", result->text,
                  "step", (json_int_t)status->step, "step_count", (json_int_t)status->step_count,
                  "checkpoint_step", (json_int_t)status->checkpoint_step, "losses",
                  (json_int_t)status->losses, "restarts", result->restarts, "seconds",
                  result->seconds, "metrics", metrics_json(status), "place", place));
    return result->exit_code ? result->exit_code : printed;
}

/* Returns false if the task has no doubt about its result. */
static bool read_doubt(const struct rundir *rundir, char doubt[ERROR_TEXT_BYTES])
{
    char path[PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/" DOUBT_FILE, rundir_path(rundir));
    FILE *file = fopen(path, "re");
    snprintf(path, sizeof path, "%s/" DOUBT_FOLDER, rundir_path(rundir));
    DIR *folder = file ? NULL : opendir(path);
    for (const struct dirent *mark; folder && !file && (mark = readdir(folder));)
        if (*mark->d_name != '.')
            file = fdopen(openat(dirfd(folder), mark->d_name, O_RDONLY | O_CLOEXEC), "r");
    if (folder)
        closedir(folder);
    if (!file)
        return false;
    if (!fgets(doubt, ERROR_TEXT_BYTES, file))
        snprintf(doubt, ERROR_TEXT_BYTES, "the result may be wrong");
    doubt[strcspn(doubt, "\r\n")] = '\0';
    fclose(file);
    return true;
}

static int conclude(const struct launch_options *options, const struct rundir *rundir,
                    int exit_code)
{
    char doubt[ERROR_TEXT_BYTES];
    if (options->hooks.conclude)
        exit_code = options->hooks.conclude(options->hooks.conclude_context, exit_code);
    if (exit_code != 0 || doubt_is_accepted() || !read_doubt(rundir, doubt))
        return exit_code;
    say("the task is complete, but its result may be wrong, so the status is 1. " DOUBT_ACCEPTANCE
        " accepts that result");
    return 1;
}

/* Only the trainer's last line goes to standard output. With other programs the line would mix with
 * their own output. */
static int print_line(const struct task_record *record, const char *text, int exit_code)
{
    bool is_trainer = task_kind_of(record)->trains_model;
    fprintf(is_trainer ? stdout : stderr, "%s\n", text);
    return is_trainer ? finish_output(exit_code) : exit_code;
}

/* Hours of output must not hide a doubt about the result. */
static void add_doubt(const struct rundir *rundir, char *text, size_t text_bytes)
{
    char doubt[ERROR_TEXT_BYTES];
    if (read_doubt(rundir, doubt))
        words_add(&(struct words){text, strlen(text), text_bytes}, "; warning: %s", doubt);
}

/* The same holds for what a restart of a script would miss. */
static void add_unsaved(const struct rundir *rundir, char *text, size_t text_bytes)
{
    struct words words = {text, strlen(text), text_bytes};
    json_t *texts = script_record_unsaved(rundir_path(rundir));
    size_t count = json_array_size(texts);
    for (size_t i = 0; i < count && i < SHOWN_UNSAVED; i++)
        words_add(&words, "; warning: %s", json_string_value(json_array_get(texts, i)));
    if (count > SHOWN_UNSAVED)
        words_add(&words, "; `onward status' has %zu more", count - SHOWN_UNSAVED);
    json_decref(texts);
}

/* More steps would only spend the user's allocation. */
static bool add_nan(const struct rundir *rundir, struct supervise_result *result, char *text,
                    size_t text_bytes)
{
    struct words words = {text, strlen(text), text_bytes};
    int64_t step = nan_record_load(rundir_path(rundir)).step;
    if (step == 0)
        return false;
    words_add(&words, "; warning: the state holds NaN since step %lld%s", (long long)step,
              batch_now() && result->exit_code != 0 ? ", so the job is not requeued" : "");
    result->cannot_go_on = true;
    return true;
}

/* With fixed ranks each failure has had its line, so only a quarantine is repeated. */
static void tell_suspects(const struct rundir *rundir, bool has_fixed_ranks)
{
    char line[HEALTH_LINE_BYTES];
    json_t *suspects = health_record_load(rundir_path(rundir));
    for (size_t i = 0; i < json_array_size(suspects); i++)
        if (!has_fixed_ranks ||
            json_is_true(json_object_get(json_array_get(suspects, i), "quarantined")))
            say("%s", health_record_describe(json_array_get(suspects, i), line));
    json_decref(suspects);
}

/* Returns true if a signal, the job's time limit, an outage or a loss of hosts cut the task short.
 * A task ended by `onward stop' is not requeued. */
static bool has_more_to_do(const struct supervise_result *result, int exit_code)
{
    if (result->cannot_go_on)
        return false;
    if (result->signal || result->has_outage)
        return exit_code != 0;
    if (result->program_status == exit_code)
        return false;
    bool lacks_memory =
        *result->memory_kill && result->hosts_lost == 0; /* So would the next job. */
    return (exit_code == EXIT_TOO_FEW && !lacks_memory) ||
           (exit_code == EXIT_RESUMABLE && !result->was_asked_to_stop);
}

static bool needs_fix(const struct supervise_result *result)
{
    return !strcmp(result->state, "failed") && !result->has_outage && !result->hosts_lost;
}

static void tell_how_to_go_on(const struct supervise_result *result,
                              const struct task_record *record, bool is_resumable)
{
    if (result->status.checkpoint_step > 0 && task_kind_of(record)->has_user_program &&
        result->status.step_count < RUNDIR_ENDLESS_STEPS)
        say("step %lld is saved; `onward resume %s' goes on from there%s",
            (long long)result->status.checkpoint_step, record->task,
            needs_fix(result) ? ". After a fix that changes the program's build or its inputs, add "
                                "--if-changed go-on"
                              : "");
    else if (is_resumable)
        say("`onward resume %s' goes on with it", record->task);
}

int ending_report(const struct launch_options *options, struct supervise_result *result,
                  const struct rundir *rundir, const struct task_record *record)
{
    const char *task = record->task;
    char path[PATH_MAX + 16], text[(2 + 2 * SHOWN_UNSAVED) * PROGRESS_LINE_BYTES + PATH_MAX];
    const char *place = result_place(rundir, path, sizeof path);
    bool is_resumable = result->exit_code == EXIT_RESUMABLE || result->exit_code == EXIT_TOO_FEW;
    bool has_completed = result->exit_code == 0;
    result->exit_code = conclude(options, rundir, result->exit_code);
    if (result->program_status && task_kind_of(record)->has_mpirun_line)
        result->exit_code = result->program_status;
    if (options->hooks.correct_step && strcmp(result->state, "complete") != 0)
        options->hooks.correct_step(rundir, record, &result->status);
    if (options->json)
        return print_result_json(result, task, place);
    struct progress_end end = {.task = task,
                               .state = result->state,
                               .text = progress_reason(result->text, result->told),
                               .step = result->status.step,
                               .step_count = result->status.step_count,
                               .unit = task_kind_of(record)->counts_commands ? "command" : "step",
                               .seconds = result->seconds,
                               .losses = result->status.losses,
                               .restarts = result->restarts,
                               .place = place,
                               .hosts_lost = result->hosts_lost,
                               .has_fixed_ranks = task_record_has_fixed_ranks(record)};
    progress_end_line(&end, text, sizeof text);
    size_t plain_length = strlen(text);
    if (*result->memory_kill && !strcmp(result->state, "failed"))
        words_add(&(struct words){text, plain_length, sizeof text}, "; %s", result->memory_kill);
    add_doubt(rundir, text, sizeof text);
    add_unsaved(rundir, text, sizeof text);
    bool has_nan = add_nan(rundir, result, text, sizeof text);
    if (!options->quiet)
        tell_suspects(rundir, end.has_fixed_ranks);
    if (result->exit_code != 0) {
        bool is_requeued = options->requeue && batch_now() && !has_completed &&
                           has_more_to_do(result, result->exit_code);
        /* The warning of NaN has said how to go back. A bug's cause is the very last line. */
        bool advises = !is_requeued && !has_nan && !has_completed,
             is_bug = needs_fix(result) && !is_resumable;
        if (advises && is_bug)
            tell_how_to_go_on(result, record, false);
        if (!is_requeued || strlen(text) > plain_length || !next_job_tells_all(result))
            fprintf(stderr, "onward: %s\n", text); /* say() would cut the line short. */
        if (advises && !is_bug)
            tell_how_to_go_on(result, record, is_resumable);
        return result->exit_code;
    }
    return options->quiet ? finish_output(0) : print_line(record, text, 0);
}

void ending_notify(struct notify *notify, const struct supervise_result *result, int exit_code)
{
    const char *reason = progress_reason(result->text, result->told);
    notify_tell(notify, &(struct notification){.event = result->state,
                                               .text = *reason ? reason : result->state,
                                               .step = result->status.step,
                                               .exit_code = exit_code});
}

int ending_refuse(const struct error *error, struct notify *notify)
{
    int exit_code = onward_exit_code(error->code);
    say("%s", error->text);
    notify_tell(notify, &(struct notification){
                            .event = "failed", .text = error->text, .exit_code = exit_code});
    return exit_code;
}

void ending_tell_faults(const struct launch_options *options, const struct rundir *rundir,
                        int64_t incarnation, const struct supervise_result *result)
{
    const char *next = options->inject ? options->inject : "";
    for (uint32_t fault = 0; *next; fault++) {
        int length = (int)strcspn(next, ",");
        if (!rehearsal_has_happened(rundir, incarnation, result->incarnation, fault))
            say("--inject %.*s: it did not come to that", length, next);
        next += length;
        next += *next == ',';
    }
}

/* Prints an error and returns true if --steps is below the step of the newest checkpoint. A task
 * cannot go backward. */
static bool is_beyond(const struct launch_options *options, const struct rundir *rundir,
                      const struct task_record *record)
{
    struct run_status status;
    if (options->step_count < 0 || rundir_read_status(rundir, &status, NULL) != ONWARD_OK ||
        status.checkpoint_step <= record->step_count)
        return false;
    say("--steps %lld: task %s has a checkpoint of step %lld: expected at least as many",
        (long long)record->step_count, record->task, (long long)status.checkpoint_step);
    return true;
}

bool ending_is_there(const struct launch_options *options, const struct rundir *rundir,
                     const struct task_record *record, int *exit_code)
{
    struct run_completion completion;
    struct error error;
    bool complete;
    if (rundir_read_completion(rundir, &completion, &complete, &error) != ONWARD_OK) {
        *exit_code = say_error(&error);
        return true;
    }
    if (!complete || completion.step < record->step_count) {
        *exit_code = EXIT_USAGE;
        return is_beyond(options, rundir, record);
    }
    struct supervise_result result = {.exit_code = conclude(options, rundir, 0),
                                      .state = "complete",
                                      .text = "was complete already",
                                      .status = {.step = completion.step,
                                                 .step_count = completion.step,
                                                 .checkpoint_step = completion.step}};
    char path[PATH_MAX + 16];
    const char *place = result_place(rundir, path, sizeof path);
    if (options->json) {
        *exit_code = print_result_json(&result, record->task, place);
        return true;
    }
    char text[PROGRESS_LINE_BYTES + PATH_MAX];
    snprintf(text, sizeof text, "task %s is complete already: %lld %s%s, %s", record->task,
             (long long)completion.step, task_kind_of(record)->counts_commands ? "command" : "step",
             completion.step == 1 ? "" : "s", place);
    add_doubt(rundir, text, sizeof text);
    *exit_code = print_line(record, text, result.exit_code);
    return true;
}

/* Without progress, each further job would end like this one. A launcher that took over has seen
 * only the job's end, and cannot judge that. */
static bool is_worth_a_job(const struct succession *succession,
                           const struct supervise_result *result)
{
    bool is_worth = result->has_progressed || result->signal || succession->won.term > 0;
    if (!is_worth)
        say("--grow: the task has made no progress in this job, so no further job is submitted");
    return is_worth;
}

int ending_leave_job(const struct launch_options *options, const struct succession *succession,
                     struct rundir *rundir, const struct supervise_result *result, int exit_code)
{
    const struct batch_system *batch = batch_now();
    bool requeues = result && options->requeue && has_more_to_do(result, exit_code);
    bool is_fenced = rundir_check_fence(rundir, NULL) == ONWARD_ERR_FENCED;
    if (options->supervise.job.nodes.most > 0 && !is_fenced)
        growing_job_finish(rundir, succession, requeues && is_worth_a_job(succession, result),
                           result && result->signal);
    else if (requeues && batch && batch->deletes_by_signal && result->signal &&
             result->signal != batch->limit_signal)
        say("SIG%s may mean that job %s is deleted: it does not go back into the queue",
            portable_signal_name(result->signal), batch_job());
    else if (requeues && batch)
        next_job_ask(rundir, result);
    else if (requeues)
        say("--requeue: this is no job of Slurm, PBS or LSF");
    else if (result && batch)
        next_job_forgo(options, rundir, result);
    if (is_fenced)
        return exit_code;
    guesses_log(rundir, result ? result->status.step : 0);
    /* A first launcher that follows ends the job at this news, so the requeue comes before. */
    follower_tell_exit(rundir, exit_code);
    bool has_lost_script = batch && succession->won.term > 0 && !(result && result->follows_kill);
    if (has_lost_script && !follower_has_heard(rundir)) {
        next_job_await_others(rundir);
        batch->end_job(exit_code == 0);
    }
    return exit_code;
}

int ending_follow(const struct launch_options *options, const struct succession *succession,
                  struct rundir *rundir, const struct supervise_result *result)
{
    rundir_let_go(rundir);
    if (result->has_resigned) {
        say("the task goes on in its other jobs");
        return EXIT_RESUMABLE;
    }
    if (succession->won.term > 0)
        return EXIT_RESUMABLE;
    say("another host has taken the task over; this process follows it to its end");
    int exit_code = follower_run(
        rundir, (struct follower_settings){
                    .shown_incarnations = result->incarnation,
                    .is_quiet = options->quiet,
                    .is_silent = json_object_get(succession->charter, "output") != NULL,
                    .has_led = true});
    next_job_follow(options, exit_code);
    return exit_code;
}
