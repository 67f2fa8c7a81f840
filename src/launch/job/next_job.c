/* next_job.c - see next_job.h. requeues.json in the run directory has the task's budget. */
#include "launch/job/next_job.h"

#include <fcntl.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/guess.h"
#include "base/say.h"
#include "core/supervisor/requeue_budget.h"
#include "host/keeper/succession.h"
#include "launch/batch/batch.h"
#include "launch/batch/job_script.h"
#include "launch/follow/event.h"
#include "launch/hosts/hosts.h"
#include "launch/job/job_outputs.h"
#include "launch/job_step/step_repeat.h"
#include "store/rundir/run_file.h"
#include "store/rundir/rundir_request.h"

enum { MOST_FILES = 10000, MOST_DEPTH = 2 };

static const char budget_file[] = "requeues.json";
/* A task that has less time before the warning would only start and stop. */
static const double least_run_s = 20, others_limit_s = 120, kill_limit_s = 30, look_s = 0.1,
                    patient_look_s = 5;

/* After an outage the next allocation begins no sooner. */
static const double outage_delay_s = 1800;

static const struct job_line *line;
static struct job_book book; /* the line's, also after a takeover */
static double begin_s;
static bool ends_script, skips_trap, has_told_all;

static const char *read_script(void)
{
    const char *text = batch_now()->script_text ? batch_now()->script_text() : NULL;
    return text ? text : "";
}

/* The guess is made now, since the task's log is closed by the time that the script ends. */
static void plan_end_of_script(bool ends)
{
    if (!ends || ends_script)
        return;
    ends_script = true;
    skips_trap = job_script_waits() && job_script_submits(read_script()) &&
                 guess(GUESS_EXIT_TRAP, "the job script");
}

/* ---- at the start ---- */

/* Without a way to hold the script's signal, the task must have stopped before it comes. */
static double find_lead_s(const struct batch_system *batch, double end_time_s)
{
    double lead_s = batch->warning_lead_s ? batch->warning_lead_s() : 0;
    if (lead_s <= 0 || end_time_s <= 0)
        return 0;
    if (end_time_s - lead_s > begin_s + least_run_s)
        return lead_s;
    say("warning: the signal of --signal=B: may come at any moment, and reaches only the job's "
        "shell: expected `exec' before onward, or no B:");
    return 0;
}

void next_job_prepare(struct launch_options *options, struct task_record *record,
                      const struct job_line *own_line)
{
    const struct batch_system *batch = batch_now();
    struct supervise_settings *settings = &options->supervise;
    struct batch_job job;
    line = own_line;
    book = line->book;
    /* A successor gets --requeue if its predecessor had that, also by default. */
    bool is_successor = getenv(SUCCESSOR_VARIABLE) != NULL;
    settings->job.repeats_blindly = options->requeue && !is_successor;
    if (is_successor)
        job_book_rejoin(&book);
    if (!batch || !batch->find_job(&job))
        return;
    begin_s = clock_since_1970_s();
    options->requeue |=
        !options->no_requeue && !options->detaches && !job.is_interactive && !is_successor;
    if (settings->job.nodes.most > 0)
        return;
    settings->job.requeues = options->requeue;
    settings->job.follows_limit = settings->end_time_s <= 0;
    if (settings->job.follows_limit)
        settings->end_time_s = batch->end_time_s();
    if (!options->requeue)
        return;
    if (options->hosts.wait_s <
        0) /* The next allocation has whole nodes, and this one gets none. */
        record->lost_hosts.wait_s = 0;
    if (!options->detaches)
        job_script_find(job.script_pid);
    if (batch->prepare_requeue && !is_successor)
        batch->prepare_requeue();
    settings->job.ends_with_host = batch->ends_with_host && batch->ends_with_host();
    if (job_script_waits() && !job_script_hold() && settings->job.follows_limit)
        settings->end_time_s -= settings->job.lead_s = find_lead_s(batch, settings->end_time_s);
}

void next_job_warn(const struct task_record *record)
{
    const struct batch_system *batch = batch_now();
    uint32_t slots = 0;
    bool has_spare = task_record_has_fixed_ranks(record) && strchr(record->hosts, ',') &&
                     hosts_text_slots(record->hosts, 0, &slots, NULL) == ONWARD_OK &&
                     slots > record->workers;
    /* A job step shows its nodes later (launch/job_step/job_step.c). */
    if (has_spare && !task_record_has_job_step(record) && batch && batch->check_spare)
        batch->check_spare();
}

/* ---- progress ---- */

static bool is_stream(const struct stat *file)
{
    struct stat stream;
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++)
        if (fstat(fd, &stream) == 0 && stream.st_dev == file->st_dev &&
            stream.st_ino == file->st_ino)
            return true;
    return false;
}

/* Looks for a file that was written since the line began. Closes fd. */
static bool has_new_file(int fd, const struct stat *runs, int depth, int *left)
{
    DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;
    bool is_found = false;
    struct stat file;
    for (const struct dirent *entry; folder && !is_found && (entry = readdir(folder));) {
        if (entry->d_name[0] == '.' || fstatat(fd, entry->d_name, &file, 0) != 0)
            continue;
        if (--*left < 0 || S_ISREG(file.st_mode))
            is_found = *left < 0 || ((double)file.st_mtime > begin_s && !is_stream(&file));
        else if (S_ISDIR(file.st_mode) && depth < MOST_DEPTH && file.st_ino != runs->st_ino)
            is_found = has_new_file(openat(fd, entry->d_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC),
                                    runs, depth + 1, left);
    }
    if (folder)
        closedir(folder);
    return is_found;
}

/* If no library of onward is in the program, any new file may be the program's. */
static bool has_written(const struct rundir *rundir)
{
    char base[PATH_MAX];
    struct stat runs = {.st_ino = 0}, here = runs;
    bool has_own;
    if (job_outputs_see_writes(&has_own))
        return has_own;
    if (file_parent(base, sizeof base, rundir_path(rundir), NULL) == ONWARD_OK &&
        stat(base, &runs) == 0 && stat(".", &here) == 0 && here.st_ino == runs.st_ino)
        stat(rundir_path(rundir), &runs);
    return has_new_file(open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC), &runs, 0,
                        &(int){MOST_FILES});
}

static bool is_worth_it(const struct rundir *rundir, const struct supervise_result *result,
                        json_t *stored)
{
    struct requeue_budget budget = {(int)event_number(stored, "idle"),
                                    (int)event_number(stored, "unseen")};
    int64_t step = result->status.checkpoint_step;
    bool is_saved = result->has_restart_file || (step > 0 && step != event_number(stored, "step") &&
                                                 result->status.step_count < RUNDIR_ENDLESS_STEPS);
    enum allocation_gain gain = is_saved              ? GAIN_SAVED
                                : has_written(rundir) ? GAIN_UNSEEN
                                                      : GAIN_NONE;
    bool allows =
        requeue_budget_allows(&budget, gain, line->replaced, json_object_size(stored) == 0);
    if (!allows && line->replaced + 1 >= REQUEUE_MOST_IDLE && *line->why_new)
        say("job %s is not requeued: its command started over in %d allocations in a row, because "
            "%s",
            batch_job(), line->replaced, line->why_new);
    else if (!allows)
        say("job %s is not requeued: the task has saved nothing new in %d allocations", batch_job(),
            budget.unseen);
    else if (!is_saved)
        say("warning: onward has seen no new checkpoint or restart file (--restart-file), so the "
            "next allocation may repeat this one; it gives up after %d of these",
            gain == GAIN_NONE ? REQUEUE_MOST_IDLE : REQUEUE_MOST_UNSEEN);
    budget = allows ? budget : (struct requeue_budget){0, 0}; /* The user may try again. */
    json_object_update_new(stored, json_pack("{s:i, s:i, s:I}", "idle", budget.idle, "unseen",
                                             budget.unseen, "step", (json_int_t)step));
    return allows;
}

/* ---- at the end ---- */

/* A line that asks for the next allocation has noted this one before. With `until_requeue` it runs
 * until it has asked. */
static bool runs(struct rundir *rundir, bool until_requeue)
{
    bool is_owned = false;
    if (rundir_is_owned(rundir, &is_owned, NULL) != ONWARD_OK || !is_owned)
        return false;
    json_t *stored = run_file_load(rundir_path(rundir), budget_file);
    bool has_ended = !strcmp(event_text(stored, "allocation"), book.allocation) &&
                     !(until_requeue && json_is_true(json_object_get(stored, "is_asking")));
    json_decref(stored);
    return !has_ended;
}

/* The end of the job would leave parallel lines no time to save. Unless this call `stops` them,
 * only the job's time limit bounds the wait. */
static void await_other_lines(const struct rundir *own, bool stops)
{
    json_t *entries = job_book_list(&book);
    double end_s = stops ? clock_now_s() + others_limit_s : INFINITY;
    for (int has_asked = !stops; has_asked < 2; has_asked++)
        for (size_t i = 0; i < json_array_size(entries); i++) {
            struct run_request stop = {.request = "stop", .by = RUNDIR_BY_FORMER_LAUNCHER};
            struct rundir *other = job_book_open_task(json_array_get(entries, i), &(bool){false});
            bool is_other = other && strcmp(rundir_path(other), rundir_path(own)) != 0;
            if (is_other && !has_asked && runs(other, !stops))
                rundir_put_request(other, &stop, NULL); /* The wait has its bound. */
            while (is_other && has_asked && runs(other, !stops) && clock_now_s() < end_s)
                sleep_s(stops ? look_s : patient_look_s);
            rundir_close(other);
        }
    json_decref(entries);
}

/* Slurm's answer changes once the job is requeued, so the first one stays. */
static enum batch_preemption find_preemption(void)
{
    static bool is_known;
    static enum batch_preemption preemption = PREEMPTION_NONE;
    if (!is_known && batch_now()->find_preemption)
        preemption = batch_now()->find_preemption();
    if (preemption != PREEMPTION_HAS_REQUEUED && !job_script_pid())
        preemption = PREEMPTION_NONE;
    is_known = true;
    return preemption;
}

bool next_job_tells_all(const struct supervise_result *result)
{
    has_told_all = result->signal && result->status.checkpoint_step > 0 &&
                   result->status.step_count < RUNDIR_ENDLESS_STEPS && !result->hosts_lost &&
                   find_preemption() != PREEMPTION_NONE;
    return has_told_all;
}

static void requeue(const struct batch_system *batch, const struct supervise_result *result,
                    json_t *stored)
{
    bool has_unhealthy = *result->unhealthy_hosts && batch->avoid_hosts;
    enum batch_preemption preemption = find_preemption();
    bool by_exit = preemption == PREEMPTION_REQUEUES && !has_unhealthy;
    bool is_done = preemption == PREEMPTION_HAS_REQUEUED;
    if (preemption != PREEMPTION_NONE && !is_done)
        json_object_set_new(stored, "owes_requeue", json_string(by_exit ? "" : batch_job()));
    if (has_told_all)
        say("step %lld is saved; job %s is %s, and will go on by itself",
            (long long)result->status.checkpoint_step, batch_job(),
            is_done ? "requeued" : "preempted");
    else if (is_done)
        say("job %s is requeued already", batch_job());
    else if (by_exit)
        say("job %s is preempted, and goes back into the queue as its script ends", batch_job());
    if (by_exit || is_done)
        return;
    if (*book.path && !job_book_claim(&book, "requeue.")) {
        sleep_s(kill_limit_s); /* Another line requeues the job, and then ends this one. */
        return;
    }
    batch->requeue();
    if (event_number(stored, "limit_s") > 0 && batch->restore_limit)
        batch->restore_limit((double)event_number(stored, "limit_s"));
    if (result->has_outage && !result->signal && batch->delay)
        batch->delay(outage_delay_s);
    if (has_unhealthy)
        batch->avoid_hosts(result->unhealthy_hosts);
}

static json_t *load_budget(const struct rundir *rundir)
{
    json_t *stored = run_file_load(rundir_path(rundir), budget_file);
    return stored ? stored : json_object();
}

/* Where the batch system has forgotten the user's time limit, the longest one so far counts. */
static void note_limit(const struct batch_system *batch, json_t *stored)
{
    json_int_t limit_s = batch->asked_limit_s ? (json_int_t)batch->asked_limit_s() : 0;
    if (limit_s > event_number(stored, "limit_s") ||
        strcmp(event_text(stored, "limit_of"), batch_job()) != 0)
        json_object_update_new(
            stored, json_pack("{s:I, s:s}", "limit_s", limit_s, "limit_of", batch_job()));
}

/* The next allocation also starts the commands of this one that were interrupted without a state.
 */
static void doubt_unsaved_lines(void)
{
    struct error error;
    json_t *entries = job_book_list(&book);
    for (size_t i = 0; i < json_array_size(entries); i++) {
        struct rundir *task = job_book_open_task(json_array_get(entries, i), &(bool){false});
        if (task && step_repeat_doubt(rundir_path(task), &error) != ONWARD_OK)
            say("warning: %s", error.text);
        rundir_close(task);
    }
    json_decref(entries);
}

void next_job_ask(const struct rundir *rundir, const struct supervise_result *result)
{
    struct error error;
    json_t *stored = load_budget(rundir);
    bool is_worth = result->exit_code == 0 || is_worth_it(rundir, result, stored);
    plan_end_of_script(true);
    note_limit(batch_now(), stored);
    json_object_update_new(
        stored, json_pack("{s:s, s:b}", "allocation", book.allocation, "is_asking", true));
    if (run_file_save(rundir_path(rundir), budget_file, json_incref(stored), &error) != ONWARD_OK)
        say("warning: this allocation is not counted: %s", error.text);
    await_other_lines(rundir, true);
    if (is_worth) {
        doubt_unsaved_lines();
        requeue(batch_now(), result, stored);
    } else {
        say("`onward resume %s' goes on with it", strrchr(rundir_path(rundir), '/') + 1);
    }
    json_object_del(stored, "is_asking");
    run_file_save(rundir_path(rundir), budget_file, stored, NULL); /* The count is saved already. */
}

/* After a preemption that the job has not ended by itself, Slurm requeues it once more at its end.
 * The script's last lines would then run twice. */
static bool pays_requeue(const struct rundir *rundir)
{
    json_t *stored = load_budget(rundir);
    bool owes =
        !strcmp(event_text(stored, "owes_requeue"), batch_job()) &&
        json_object_del(stored, "owes_requeue") == 0 &&
        run_file_save(rundir_path(rundir), budget_file, json_incref(stored), NULL) == ONWARD_OK;
    json_decref(stored);
    return owes;
}

void next_job_forgo(const struct launch_options *options, const struct rundir *rundir,
                    const struct supervise_result *result)
{
    bool is_stopped = !strcmp(result->state, "stopped") || result->exit_code == EXIT_TOO_FEW;
    if (is_stopped) /* A script may try the line again. */
        job_book_release(&book, strrchr(rundir_path(rundir), '/') + 1);
    if (!options->requeue || !job_script_waits())
        return;
    const struct batch_system *batch = batch_now();
    if (result->exit_code == 0 &&
        (job_script_is_held() || (result->signal && batch->find_preemption &&
                                  batch->find_preemption() != PREEMPTION_NONE))) {
        next_job_ask(rundir, result); /* The script's last lines would not run, or run twice. */
    } else if (result->exit_code == 0 && result->hosts_lost > 0 &&
               job_script_launches_later(read_script()) &&
               guess(GUESS_LATER_LAUNCH, "the job script")) {
        say("job %s has lost a node, which a later line of its script may need", batch_job());
        next_job_ask(rundir, result);
    } else if (result->exit_code == 0 && pays_requeue(rundir)) {
        say("job %s was preempted, so Slurm requeues it once more: the script's next lines run "
            "then",
            batch_job());
        await_other_lines(rundir, true);
        plan_end_of_script(true);
    } else if (is_stopped && result->cannot_go_on && !result->was_asked_to_stop) {
        next_job_await_others(rundir); /* A parallel line may still save, and requeue the job. */
    }
    plan_end_of_script(is_stopped);
}

/* Two lines that end together must not wait for each other, so each notes its end first. */
void next_job_await_others(const struct rundir *rundir)
{
    json_t *stored = load_budget(rundir);
    json_object_set_new(stored, "allocation", json_string(book.allocation));
    json_object_del(stored, "is_asking");
    if (run_file_save(rundir_path(rundir), budget_file, stored, NULL) == ONWARD_OK)
        await_other_lines(rundir, false);
}

void next_job_follow(const struct launch_options *options, int exit_code)
{
    plan_end_of_script(options->requeue &&
                       (exit_code == EXIT_RESUMABLE || exit_code == EXIT_TOO_FEW));
}

bool next_job_leave(bool must_end)
{
    struct batch_job job;
    plan_end_of_script(must_end);
    if (ends_script && job_script_waits() && !has_told_all)
        say("the job script ends here, so that its next line does not run in this allocation");
    if (ends_script && job_script_waits())
        job_script_end(!skips_trap);
    if (ends_script && batch_now() && batch_now()->find_job(&job) && job.is_in_step &&
        !job.is_interactive)
        sleep_s(kill_limit_s); /* The script waits for the step until the batch system ends both. */
    return !ends_script;
}
