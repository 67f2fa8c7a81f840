/* job_line.c - see job_line.h. */
#include "launch/job/job_line.h"

#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/file_facts.h"
#include "base/say.h"
#include "host/keeper/channel.h"
#include "host/keeper/succession.h"
#include "launch/batch/ask.h"
#include "launch/batch/batch.h"
#include "launch/batch/job_end.h"
#include "launch/batch/line_match.h"
#include "launch/follow/event.h"
#include "launch/job/job_outputs.h"
#include "launch/job/line_entry.h"
#include "launch/job/same_inputs.h"
#include "launch/job/word_evidence.h"
#include "launch/recipe/remade_input.h"
#include "store/rundir/run_file.h"

enum { TEXT_BYTES = JOB_LINE_TEXT_BYTES, LEAST_LABEL_BYTES = 6, MOST_TASKS = 1000000 };

/* An entry whose line matches this one. */
struct candidate {
    json_t *entry, *words;
    json_t *evidence; /* see word_evidence.h; NULL unless the match needs it */
    bool is_complete, has_other_inputs;
    size_t distance; /* The nearest candidate wins, and of those the oldest. */
};

struct search {
    const struct launch_options *options;
    struct task_record *record;
    json_t *own;   /* this line's entry */
    json_t *typed; /* its words as the script gave them */
    char base[PATH_MAX];
    char reason[TEXT_BYTES]; /* why an older task is not this line's, or "" */
    char repeat[TEXT_BYTES]; /* why a complete task does not spare this line its run, or "" */
    bool has_run_before;     /* A complete task has these words, and other inputs. */
    bool has_lost_task;      /* The line was unfinished, and its run directory is gone. */
};

static struct {
    struct job_line line;
    bool is_made;
    char task[RUNDIR_TASK_BYTES];
    json_t *evidence; /* of the task that the line has taken, or NULL */
    json_t *words;    /* for the ranks; null stands for the line's own word */
} decision;

/* ---- labels ----
 * A later line may name the dated folder of an earlier one. Both get the old name. */

static const char *name_labels(char name[JOB_BOOK_NAME_BYTES + 8])
{
    snprintf(name, JOB_BOOK_NAME_BYTES + 8, "labels@%s", decision.line.book.allocation);
    return name;
}

/* The words stay encoded, which changes no separator. An output of the task is no new name of the
 * old file. */
static void note_label(void *labels, const char *kept, const char *is)
{
    if (!word_evidence_is_output(decision.evidence, is) &&
        (decision.evidence || strlen(is) >= LEAST_LABEL_BYTES))
        json_object_set_new(labels, is, json_string(kept));
}

/* A short field, such as a job's ID alone, may mean something else in another line. */
static void note_long_label(void *labels, const char *kept, const char *is)
{
    if (strlen(is) >= LEAST_LABEL_BYTES)
        note_label(labels, kept, is);
}

static void store_labels(const struct search *search, const json_t *entry, const json_t *words)
{
    char name[JOB_BOOK_NAME_BYTES + 8];
    const json_t *own = json_object_get(search->own, "words");
    json_t *labels = run_file_load(decision.line.book.path, name_labels(name));
    labels = labels ? labels : json_object();
    for (size_t i = 0; i < json_array_size(words); i++)
        line_list_labels(json_string_value(json_array_get(words, i)),
                         json_string_value(json_array_get(own, i)), note_long_label, labels);
    if (json_object_size(labels) > 0 && *decision.line.book.path &&
        run_file_save(decision.line.book.path, name, json_incref(labels), NULL) != ONWARD_OK)
        say("warning: later lines will not learn where task %s has its files",
            event_text(entry, "task"));
    json_decref(labels);
}

static void use_labels(struct search *search)
{
    char name[JOB_BOOK_NAME_BYTES + 8];
    json_t *labels = run_file_load(decision.line.book.path, name_labels(name)), *kept;
    json_t *words = json_object_get(search->own, "words");
    const char *is;
    json_object_foreach(labels, is, kept)
    {
        for (size_t i = 0; i < json_array_size(words); i++) {
            const char *word = json_string_value(json_array_get(words, i));
            char *text = line_replace_label(word, is, json_string_value(kept));
            if (text && strcmp(text, word) != 0) {
                say("this command gets %s in place of %s, as an earlier one did",
                    json_string_value(kept), is);
                json_array_set_new(words, i, json_string(text));
                decision.words = words;
            }
            free(text);
        }
    }
    decision.words = json_deep_copy(decision.words);
    decision.line.labels = labels ? labels : json_object();
}

/* ---- a task that exists ---- */

/* Equal lines, as in a loop over replicas, differ only in the files that the script makes for them.
 */
static bool has_equals(const struct search *search, const json_t *entry)
{
    json_t *entries = search->options->task ? NULL : job_book_list(&decision.line.book);
    size_t equals = 0;
    for (size_t i = 0; i < json_array_size(entries); i++)
        equals += json_equal(json_object_get(json_array_get(entries, i), "words"),
                             json_object_get(entry, "words"));
    json_decref(entries);
    return equals > 1;
}

static void put_input_back(const struct search *search, const json_t *entry,
                           const struct rundir *rundir)
{
    if (remade_input_is_kept(rundir_path(rundir)) && !has_equals(search, entry))
        remade_input_put_back(rundir_path(rundir), (double)event_number(search->own, "begin_s"));
}

/* A script that skips the finished turns of a loop makes the next turn's input under the same name.
 * Such a job has no unfinished task, or else an equal line. */
static bool keeps_made_inputs(const struct search *search, const struct candidate *candidate)
{
    return !has_equals(search, candidate->entry) &&
           (!candidate->is_complete || job_book_has_unfinished_task(&decision.line.book));
}

/* The line's files may tell which of several equal lines this is. */
static bool has_other_inputs(struct search *search, const struct candidate *candidate,
                             const struct rundir *rundir)
{
    struct task_record *record = search->record;
    struct inputs_verdict verdict = {.is_changed = true, .changes = "its directory is gone"};
    if (line_entry_apply(candidate->words, record))
        same_inputs_judge_line(search->options, record, rundir, &verdict);
    line_entry_apply(json_object_get(search->own, "words"), record);
    struct error reason;
    bool may_keep =
        (verdict.kept_edit_s > 0 || candidate->is_complete) && keeps_made_inputs(search, candidate);
    if (!verdict.is_changed && !may_keep &&
        verdict.kept_edit_s + 1 >= (double)event_number(search->own, "begin_s"))
        verdict = (struct inputs_verdict){.is_changed = true,
                                          .changes = "the job script has made one of them anew"};
    if (!verdict.is_changed && candidate->is_complete &&
        !job_outputs_hold(search->options, &decision.line.book, may_keep, rundir, &reason)) {
        snprintf(search->repeat, sizeof search->repeat, "task %s has run this command, but %s",
                 event_text(candidate->entry, "task"), reason.text);
        return true;
    }
    if (verdict.is_changed && !*search->reason)
        snprintf(search->reason, sizeof search->reason, "task %s had other inputs: %s",
                 event_text(candidate->entry, "task"), verdict.changes);
    return verdict.is_changed;
}

static void count_replaced(const json_t *entry)
{
    int replaced = (int)event_number(entry, "replaced") + 1;
    if (replaced > decision.line.replaced)
        decision.line.replaced = replaced;
}

/* The entry's run directory is gone, and with it the budget of requeues. */
static void note_lost(struct search *search, const json_t *entry)
{
    const char *task = event_text(entry, "task");
    json_t *words = line_entry_match(entry, search->own, NULL);
    if (words && job_book_read_end(&decision.line.book, task) == LINE_IS_OPEN) {
        search->has_lost_task = true;
        count_replaced(entry);
        snprintf(search->reason, sizeof search->reason, "the run directory of task %s is gone",
                 task);
    }
    json_decref(words);
}

static void note_unfinished(struct search *search, const json_t *entry, const char *difference)
{
    count_replaced(entry);
    snprintf(search->reason, sizeof search->reason, "the unfinished task %s had %s",
             event_text(entry, "task"), difference);
}

/* A sweep that passes its settings in variables may be a chain too. Its next job must not take the
 * weights of the one that has failed. */
static bool is_other_experiment(struct search *search, const json_t *entry,
                                const struct rundir *rundir)
{
    char text[TEXT_BYTES / 4];
    struct words names = words_start(text, sizeof text);
    struct run_status status;
    if (!strcmp(event_text(entry, "job"), event_text(search->own, "job")) ||
        search->options->inputs.if_changed ||
        line_entry_count_variables(entry, search->own, &names) == 0 ||
        rundir_read_status(rundir, &status, NULL) != ONWARD_OK ||
        strcmp(status.state, "failed") != 0)
        return false;
    snprintf(search->reason, sizeof search->reason, "the failed task %s had other values of %s",
             event_text(entry, "task"), text);
    return true;
}

/* Within one allocation only a stopped task is free, and only the very same line takes it. */
static bool weigh(struct search *search, json_t *entry, struct candidate *candidate)
{
    char text[TEXT_BYTES / 2];
    struct words difference = words_start(text, sizeof text);
    *candidate = (struct candidate){.entry = entry};
    if (json_object_get(entry, "is_named") || json_is_true(json_object_get(entry, "is_claimed")) ||
        event_number(entry, "copy") != event_number(search->own, "copy"))
        return false;
    bool is_same =
        json_equal(json_object_get(entry, "words"), json_object_get(search->own, "words"));
    bool is_earlier = strcmp(event_text(entry, "allocation"), decision.line.book.allocation) != 0;
    struct rundir *rundir = job_book_open_task(entry, &candidate->is_complete);
    if (!rundir && is_earlier)
        note_lost(search, entry);
    if (rundir && (is_earlier || is_same))
        candidate->words = line_entry_match(entry, search->own, &difference);
    bool is_last_resort = rundir && is_earlier && !candidate->words && !candidate->is_complete;
    candidate->evidence = is_last_resort ? word_evidence_gather(rundir_path(rundir)) : NULL;
    if (is_last_resort &&
        !(candidate->words = line_entry_match_by_evidence(entry, search->own, candidate->evidence)))
        note_unfinished(search, entry, text);
    if (candidate->words && is_earlier)
        put_input_back(search, entry, rundir);
    candidate->has_other_inputs = candidate->words && (is_other_experiment(search, entry, rundir) ||
                                                       has_other_inputs(search, candidate, rundir));
    rundir_close(rundir);
    candidate->distance = line_entry_count_variables(entry, search->own, NULL) +
                          (candidate->has_other_inputs ? MOST_TASKS : 0) +
                          (is_last_resort ? 2 * MOST_TASKS : 0);
    /* The job that owns an unfinished task is refused later, unless --if-changed says otherwise. */
    bool is_own = !strcmp(event_text(entry, "job"), event_text(search->own, "job"));
    bool may_differ = !candidate->is_complete && (is_own || search->options->inputs.if_changed);
    if (candidate->words && (!candidate->has_other_inputs || may_differ))
        return true;
    search->has_run_before |= candidate->words && candidate->is_complete;
    json_decref(candidate->words);
    json_decref(candidate->evidence);
    return false;
}

/* A script may skip the turns of a loop that it has done. Once the line has taken a later task, an
 * earlier one is not its own, unless the variables fit that one better. */
static bool is_behind(const struct search *search, const json_t *entries, size_t at)
{
    size_t distance = line_entry_count_variables(json_array_get(entries, at), search->own, NULL);
    bool is_found = false;
    for (size_t i = at + 1; i < json_array_size(entries) && !is_found; i++) {
        const json_t *later = json_array_get(entries, i);
        if (!json_is_true(json_object_get(later, "is_claimed")) ||
            event_number(later, "copy") != event_number(search->own, "copy") ||
            line_entry_count_variables(later, search->own, NULL) > distance)
            continue;
        json_t *words = line_entry_match(later, search->own, NULL);
        is_found = words != NULL;
        json_decref(words);
    }
    return is_found;
}

static bool choose(struct search *search, struct candidate *best)
{
    json_t *entries = job_book_list(&decision.line.book);
    struct candidate next;
    *best = (struct candidate){.entry = NULL};
    for (size_t i = 0; i < json_array_size(entries) && !(best->entry && best->distance == 0); i++) {
        if (!weigh(search, json_array_get(entries, i), &next))
            continue;
        bool is_nearer = (!best->entry || next.distance < best->distance) &&
                         !(next.is_complete && is_behind(search, entries, i));
        json_decref(is_nearer ? best->words : next.words);
        json_decref(is_nearer ? best->evidence : next.evidence);
        *best = is_nearer ? next : *best;
    }
    if (best->evidence && search->has_run_before) { /* That unfinished task is another line's. */
        json_decref(best->words);
        json_decref(best->evidence);
        *best = (struct candidate){.entry = NULL};
    }
    json_incref(best->entry);
    json_decref(entries);
    return best->entry != NULL;
}

static void tell_words(const char *task, const json_t *was, const json_t *is, const json_t *words)
{
    for (size_t i = 0; i < json_array_size(words); i++) {
        const json_t *word = json_array_get(words, i);
        const char *text = json_string_value(word);
        const char *before = i > 0 ? json_string_value(json_array_get(words, i - 1)) : "";
        const char *option = *before == '-' ? before : "", *blank = *option ? " " : "";
        if (!json_equal(word, json_array_get(is, i)))
            say("task %s keeps %.40s%s%.300s in place of %.300s", task, option, blank, text,
                json_string_value(json_array_get(is, i)));
        else if (!json_equal(word, json_array_get(was, i)))
            say("task %s gets %.40s%s%.300s in place of %.300s", task, option, blank, text,
                json_string_value(json_array_get(was, i)));
    }
}

static void take(struct search *search, const struct candidate *found)
{
    char text[TEXT_BYTES / 4];
    struct words names = words_start(text, sizeof text);
    const char *task = event_text(found->entry, "task");
    char *base = channel_decode(json_object_get(found->entry, "base"), NULL);
    if (base)
        setenv("ONWARD_DIR", base, 1); /* This line may run in another directory. */
    free(base);
    snprintf(decision.task, sizeof decision.task, "%s", task);
    json_decref(decision.words);
    decision.words = json_incref(found->words);
    decision.evidence = json_incref(found->evidence);
    decision.line.has_same_words = true;
    decision.line.has_equals = has_equals(search, found->entry);
    line_entry_note_guesses(found->entry, search->own, found->evidence);
    decision.line.is_passed_over = found->is_complete && !found->has_other_inputs;
    decision.line.replaced = (int)event_number(found->entry, "replaced");
    if (!search->options->task)
        say(found->is_complete
                ? "an earlier start of job %s has completed this command, as task %s: it is skipped"
                : "an earlier start of job %s has begun this command: task %s goes on",
            event_text(found->entry, "job"), task);
    tell_words(task, json_object_get(found->entry, "words"), json_object_get(search->own, "words"),
               found->words);
    if (line_entry_count_variables(found->entry, search->own, &names) > 0)
        say("warning: task %s began with other values of %s", task, text);
    line_entry_list_labels(found->entry, search->own, note_label, decision.line.labels);
    job_outputs_follow_names(&decision.line, false);
    line_entry_keep_stamps(found->entry, search->own);
    store_labels(search, found->entry, found->words);
}

static bool take_free_task(struct search *search)
{
    struct candidate best;
    bool is_taken = false;
    while (!is_taken && choose(search, &best)) { /* A parallel line may claim the task first. */
        is_taken = job_book_claim(&decision.line.book, event_text(best.entry, "task"));
        if (is_taken)
            take(search, &best);
        json_decref(best.entry);
        json_decref(best.words);
        json_decref(best.evidence);
    }
    return is_taken;
}

/* Releases before 0.6 called a task NAME-JOB. For a script they added a checksum of the line, which
 * began with the number of srun's copy. */
static bool has_own_checksum(const struct search *search, const char *task)
{
    const struct task_record *record = search->record;
    uint32_t sum = (uint32_t)event_number(search->own, "copy");
    for (uint32_t i = 0; i < record->argument_count; i++)
        for (size_t k = 0; k == 0 || record->arguments[i][k - 1]; k++)
            sum = (sum ^ (unsigned char)record->arguments[i][k]) * 16777619u;
    return strtoul(strrchr(task, '-') + 1, NULL, 16) == sum;
}

static void list_older_tasks(const struct search *search)
{
    char pattern[PATH_MAX + 2 * RUNDIR_TASK_BYTES];
    struct batch_job job;
    glob_t found;
    batch_now()->find_job(&job);
    snprintf(pattern, sizeof pattern, "%s/{%s,%.54s-????????}", search->base, search->record->task,
             search->record->task);
    bool has_any = glob(pattern, GLOB_BRACE, NULL, &found) == 0;
    for (size_t i = 0; has_any && i < found.gl_pathc; i++) {
        const char *task = strrchr(found.gl_pathv[i], '/') + 1;
        bool is_script = strcmp(task, search->record->task) != 0;
        json_t *entry = line_entry_recall(search->base, task);
        json_object_set_new(entry, "copy", json_integer(job.copy));
        if (entry && (!job.has_copies || !is_script || has_own_checksum(search, task)))
            job_book_add(&decision.line.book, entry, false, NULL); /* It may be listed already. */
        json_decref(entry);
    }
    globfree(&found);
}

/* ---- a new task ---- */

static int add_own(struct search *search, const char *task, bool is_claimed, struct error *error)
{
    json_object_set_new(search->own, "task", json_string(task));
    json_object_set_new(search->own, "base", channel_encode(search->base, strlen(search->base)));
    json_object_set_new(search->own, "replaced", json_integer(decision.line.replaced));
    return job_book_add(&decision.line.book, search->own, is_claimed, error);
}

static int begin_task(struct search *search, struct error *error)
{
    char path[PATH_MAX + RUNDIR_TASK_BYTES], *task = decision.task;
    int code = ONWARD_ERR_IN_USE;
    if (*search->repeat) /* An unfinished task then belongs to a later line. */
        decision.line.replaced = 0;
    for (int number = 1; code == ONWARD_ERR_IN_USE && number < MOST_TASKS; number++) {
        snprintf(task, RUNDIR_TASK_BYTES, number == 1 ? "%s" : "%.55s-%d", search->record->task,
                 number);
        snprintf(path, sizeof path, "%s/%s", search->base, task);
        if (access(path, F_OK) != 0)
            code = add_own(search, task, true, error);
    }
    if (*search->repeat)
        say("%s: the command runs again", search->repeat);
    else if (*search->reason)
        say("warning: task %s is new, and begins at step 0: %s", task, search->reason);
    else if (decision.line.book.continues)
        say("task %s is new, and begins at step 0: no earlier start of the job has reached this "
            "command",
            task);
    return code;
}

static int count_lost_name(const struct search *search, const char *name, json_t *entry,
                           struct error *error)
{
    if (access(search->base, F_OK) != 0)
        say("warning: %s: expected --dir with a folder that outlasts the allocation",
            search->reason);
    json_object_set_new(entry, "replaced", json_integer(decision.line.replaced));
    return run_file_save(decision.line.book.path, name, json_incref(entry), error);
}

/* The name decides which task this is. Another job gets no word of a complete task forgiven. */
static int take_named_task(struct search *search, struct error *error)
{
    const char *task = search->options->task;
    char name[RUNDIR_TASK_BYTES + 8];
    snprintf(name, sizeof name, "%s.json", task);
    struct candidate found = {.entry = run_file_load(decision.line.book.path, name)};
    bool is_listed = found.entry != NULL;
    bool is_earlier = strcmp(event_text(found.entry, "allocation"), decision.line.book.allocation);
    found.entry = is_listed ? found.entry : line_entry_recall(search->base, task);
    struct rundir *rundir = job_book_open_task(found.entry, &found.is_complete);
    if (found.is_complete && !is_listed && decision.line.book.begins_anew &&
        task_record_has_job_step(search->record))
        inputs_start_afresh(rundir, "the job runs its lines again",
                            NULL); /* Or else it stays complete. */
    if (rundir && is_earlier && (is_listed || !found.is_complete))
        found.words = line_entry_match(found.entry, search->own, NULL);
    if (rundir && is_earlier && is_listed && !found.is_complete && !found.words)
        found.words = line_entry_match_by_evidence(
            found.entry, search->own, found.evidence = word_evidence_gather(rundir_path(rundir)));
    if (found.words)
        put_input_back(search, found.entry, rundir);
    if (!rundir && is_listed && is_earlier)
        note_lost(search, found.entry);
    rundir_close(rundir);
    found.has_other_inputs = true; /* The start compares them. */
    if (found.words)
        take(search, &found);
    json_t *listed = found.words ? found.entry : search->own;
    json_object_set_new(listed, "is_named", json_true());
    int code = search->has_lost_task ? count_lost_name(search, name, found.entry, error)
               : is_listed           ? ONWARD_OK
               : found.words         ? job_book_add(&decision.line.book, listed, false, error)
                                     : add_own(search, task, false, error);
    json_decref(found.entry);
    json_decref(found.words);
    json_decref(found.evidence);
    return code == ONWARD_ERR_IN_USE ? ONWARD_OK : code;
}

/* A resume has only the stored words, which name the nodes of another job. */
static void move_to_nodes(struct search *search)
{
    json_t *was = line_entry_recall(search->base, search->record->task);
    decision.words = was ? line_entry_move(was, search->own) : NULL;
    decision.line.has_same_words = decision.words != NULL;
    tell_words(search->record->task, json_object_get(was, "words"), decision.words, decision.words);
    json_decref(was);
}

/* ---- the run directory ---- */

static bool is_on_network(const char *path)
{
    struct statfs system;
    return statfs(path, &system) == 0 && is_network_file_system(system.f_type);
}

static bool is_on_own_disk(const char *path, const char *shared)
{
    struct stat one, other;
    return !is_on_network(path) && stat(path, &one) == 0 && stat(shared, &other) == 0 &&
           one.st_dev != other.st_dev;
}

static bool has_task(const char *directory, const char *task)
{
    char path[PATH_MAX + RUNDIR_TASK_BYTES + 16];
    snprintf(path, sizeof path, "%s/onward-runs/%s", directory, task ? task : "");
    return task && access(path, F_OK) == 0;
}

/* The next allocation lacks this node's own disk, and the script may remove a folder that it has
 * made, or that has lost the line's task before. A task then goes to the directory of submission. A
 * name of the user's may stand for another task in each folder, so only such a disk moves a new
 * task with one. */
static void choose_base(const struct search *search, const struct batch_job *job)
{
    char base[PATH_MAX];
    const char *task = search->options->task, *home = getenv("HOME"), *safe = job->directory;
    if (search->options->directory || batch_variable("ONWARD_DIR") || job->is_interactive ||
        has_task(".", task))
        return;
    if (!safe || access(safe, W_OK) != 0 || (home && is_on_network(home) && !is_on_network(safe)))
        safe = home;
    bool is_made = task_record_has_job_step(search->record) && safe &&
                   (!task || has_task(safe, task)) && job->begin_s > 0 &&
                   !folder_is_older(".", job->begin_s - 1);
    if (safe && access(safe, W_OK) == 0 &&
        (is_made || search->has_lost_task || is_on_own_disk(".", safe)) &&
        file_join(base, sizeof base, safe, "onward-runs", NULL) == ONWARD_OK)
        setenv("ONWARD_DIR", base, 1);
}

static int decide(struct search *search, bool again, struct error *error)
{
    const char *directory = search->options->directory;
    struct batch_job job;
    batch_now()->find_job(&job);
    job_end_withdraw(job.script_pid);
    if (!again)
        choose_base(search, &job);
    int code = rundir_base(directory, search->base, sizeof search->base, error);
    if (code == ONWARD_OK && !again)
        code = job_book_open(&decision.line.book, directory, error);
    if (code != ONWARD_OK)
        return code;
    search->own = line_entry_make(&decision.line.book, search->record);
    if (!search->own)
        return error_set(error, ONWARD_ERR_MEMORY, "out of memory");
    search->typed = json_deep_copy(json_object_get(search->own, "words"));
    if (again) {
        if (!task_record_has_job_step(search->record)) /* A job step has a record of its nodes. */
            move_to_nodes(search);
        return ONWARD_OK;
    }
    use_labels(search);
    if (search->options->task)
        return take_named_task(search, error);
    if (decision.line.book.may_have_unlisted)
        list_older_tasks(search);
    if (take_free_task(search))
        return ONWARD_OK;
    if (search->has_lost_task)
        choose_base(search, &job);
    code = rundir_base(directory, search->base, sizeof search->base, error);
    return code == ONWARD_OK ? begin_task(search, error) : code;
}

static bool is_same_job(void)
{
    struct batch_job job;
    return batch_now()->find_job(&job) &&
           (job.restarts != 0 || batch_variable(JOB_BOOK_FOLLOWS_VARIABLE));
}

const struct job_line *job_line_find(const struct launch_options *options,
                                     struct task_record *record, bool again)
{
    struct search search = {.options = options, .record = record};
    struct error error;
    bool is_free = batch_now() && !getenv(SUCCESSOR_VARIABLE) && !options->supervise.job.nodes.most;
    if (!decision.is_made && is_free && decide(&search, again, &error) != ONWARD_OK)
        say("warning: a later start of the job may not find this command's task: %s", error.text);
    for (size_t i = 0; search.own && i < json_array_size(decision.words); i++)
        if (json_equal(json_array_get(decision.words, i),
                       json_array_get(search.typed, i))) /* A verb may still change that word. */
            json_array_set_new(decision.words, i, json_null());
    if (!decision.is_made)
        memcpy(decision.line.why_new, search.reason, sizeof search.reason);
    /* A job of a chain that names its task may well be a person's next attempt. */
    decision.line.is_requeued = decision.line.book.continues && (!options->task || is_same_job());
    decision.is_made = true;
    json_decref(search.typed);
    json_decref(search.own);
    if (*decision.task)
        record->task = decision.task;
    if (decision.words && !line_entry_apply(decision.words, record))
        say("warning: task %s stays in %s: the directory of its first start is gone", record->task,
            record->directory);
    return &decision.line;
}
