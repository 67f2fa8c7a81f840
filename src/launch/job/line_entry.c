/* line_entry.c - see line_entry.h. */
#include "launch/job/line_entry.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/say.h"
#include "host/keeper/channel.h"
#include "launch/batch/ask.h"
#include "launch/batch/batch.h"
#include "launch/batch/line_match.h"
#include "launch/follow/event.h"
#include "launch/job/word_evidence.h"
#include "launch/mpirun/environment.h"
#include "launch/programs/python_use.h"
#include "launch/slurm/end_time.h"
#include "store/rundir/run_file.h"

enum { WORD_DIRECTORY, WORD_CONFIG, WORD_ARGUMENTS };

static json_t *encode(const char *text)
{
    return channel_encode(text ? text : "", text ? strlen(text) : 0);
}

/* A verb adds the last option of mpirun by itself, once it knows that Python's module is used. */
static bool is_own_option(const struct texts *mpirun, uint32_t i)
{
    return !strcmp(mpirun->at[i], PYTHON_IS_RESIDENT) ||
           (i + 1 < mpirun->count && !strcmp(mpirun->at[i + 1], PYTHON_IS_RESIDENT));
}

static json_t *describe(const struct task_record *record)
{
    json_t *words = json_pack("[o, o]", encode(record->directory), encode(record->config));
    for (uint32_t i = 0; i < record->argument_count; i++)
        json_array_append_new(words, encode(record->arguments[i]));
    for (uint32_t i = 0; i < record->mpirun.count; i++)
        if (!is_own_option(&record->mpirun, i))
            json_array_append_new(words, encode(record->mpirun.at[i]));
    return json_pack("{s:s, s:s, s:o}", "task", record->task, "kind",
                     task_kind_of(record)->is_plain ? "run" : record->program, "words", words);
}

/* The origin borrows from the entry. The caller clears origin.nodes. */
static struct line_origin read_origin(const json_t *entry)
{
    struct line_origin origin = {.job = event_text(entry, "job"),
                                 .node_list = event_text(entry, "node_list"),
                                 .begin_s = (time_t)event_number(entry, "begin_s"),
                                 .line_s = (time_t)event_number(entry, "line_s")};
    hosts_parse_list(event_text(entry, "nodes"), "nodes", &origin.nodes, NULL);
    return origin;
}

static json_t *sum_up(const char *text)
{
    uint32_t sum = 1;
    for (; *text; text++)
        sum = (sum ^ (unsigned char)*text) * 16777619u;
    return json_integer(sum);
}

/* Lines that differ only in their variables or their number of workers must not swap their tasks.
 */
static void add_variables(json_t *entry, const struct task_record *record)
{
    static const char *const passing[] = {"ADDR", "PORT", "HOST", "NODE", "RDZV", "JOB", NULL};
    static const char *const secrets[] = {"KEY", "TOKEN", "SECRET", "PASS", "AUTH", "CRED", NULL};
    struct line_origin origin = read_origin(entry);
    json_t *sums = json_pack("{s:i}", "-n", (int)record->workers), *stamped = json_object();
    json_t *folders = json_object();
    char name[128];
    for (char **each = environ; *each; each++) {
        size_t length = strcspn(*each, "=");
        snprintf(name, sizeof name, "%.*s", (int)length, *each);
        const char *value = *each + length + ((*each)[length] == '=');
        if ((strstr(value, "tmp.") || (strchr(value, '/') && strstr(value, origin.job))) &&
            access(value, X_OK) == 0 && !contains_any(name, secrets))
            json_object_set_new(folders, name, encode(value));
        if (!environment_is_shared(*each) || contains_any(name, passing) ||
            contains_any(name, secrets))
            continue;
        if (line_has_stamp(&origin, *each + length))
            json_object_set_new(stamped, name, encode(*each + length + 1));
        else
            json_object_set_new(sums, name, sum_up(*each + length));
    }
    json_object_set_new(entry, "variables", sums);
    json_object_set_new(entry, "stamped", stamped);
    json_object_set_new(entry, "folders", folders);
    hosts_clear(&origin.nodes);
}

json_t *line_entry_make(const struct job_book *book, const struct task_record *record)
{
    struct batch_job job;
    struct hosts hosts = {.list = NULL};
    double now_s = clock_since_1970_s();
    batch_now()->find_job(&job);
    batch_now()->hosts(false, &hosts, &(struct error){0}); /* The start reports a bad list. */
    char *nodes = hosts_text(&hosts);
    json_t *entry = describe(record);
    int failed = json_object_update_new(
        entry, json_pack("{s:I, s:i, s:s, s:s, s:s?, s:s?, s:I, s:I}", "order",
                         (json_int_t)(now_s * 1e6), "copy", job.copy, "allocation",
                         book->allocation, "job", job.id, "node_list", job.nodes, "nodes", nodes,
                         "begin_s", (json_int_t)(job.begin_s > 0 ? job.begin_s : now_s - 600),
                         "line_s", (json_int_t)now_s));
    free(nodes);
    hosts_clear(&hosts);
    if (!failed) {
        add_variables(entry, record);
        return entry;
    }
    json_decref(entry);
    return NULL;
}

json_t *line_entry_recall(const char *base, const char *task)
{
    struct rundir *rundir = NULL;
    struct task_record record;
    double created_s = 0;
    if (rundir_open(base, task, NULL, &rundir, NULL) != ONWARD_OK ||
        rundir_read_task(rundir, &record, NULL) != ONWARD_OK) {
        rundir_close(rundir);
        return NULL;
    }
    json_t *entry = describe(&record),
           *job = run_file_load(rundir_path(rundir), batch_now()->file_name);
    end_time_parse(record.created ? record.created : "", 0, &created_s);
    json_object_update_new(
        entry, json_pack("{s:o, s:I, s:s, s:s, s:s, s:I, s:I}", "base", encode(base), "order",
                         (json_int_t)(created_s * 1e6), "job", event_text(job, "job"), "node_list",
                         event_text(job, "nodes"), "nodes", event_text(job, "nodes"), "begin_s",
                         (json_int_t)created_s - 600, "line_s", (json_int_t)created_s));
    json_decref(job);
    task_record_clear(&record);
    rundir_close(rundir);
    return entry;
}

/* ---- the comparison ---- */

/* Returns whether the new path, or a folder on its way, exists where the old one does not. */
static bool is_gone(const char *was, const char *is)
{
    char old[PATH_MAX], new[PATH_MAX];
    snprintf(old, sizeof old, "%s", was);
    snprintf(new, sizeof new, "%s", is);
    while (access(old, F_OK) != 0) {
        if (access(new, F_OK) == 0)
            return true;
        char *one = strrchr(old, '/'), *other = strrchr(new, '/');
        if (!one || !other)
            break;
        *one = *other = '\0';
    }
    return false;
}

static struct line_origins read_origins(const json_t *was, const json_t *is)
{
    return (struct line_origins){read_origin(was), read_origin(is), is_gone, NULL, NULL, false};
}

static void clear_origins(struct line_origins *origins)
{
    hosts_clear(&origins->was.nodes);
    hosts_clear(&origins->is.nodes);
}

/* Takes the word, which is NULL after a failure. */
static bool add_word(json_t *words, char *word)
{
    bool is_added = word && json_array_append_new(words, encode(word)) == 0;
    free(word);
    return is_added;
}

/* Before the command, --run-id is how onward stores torchrun's --rdzv_id. */
static const char *name_word(const json_t *words, size_t at)
{
    const char *before =
        at > WORD_ARGUMENTS ? json_string_value(json_array_get(words, at - 1)) : "";
    for (size_t i = at; !strcmp(before, "--run-id") && i < json_array_size(words); i++)
        if (!strcmp(json_string_value(json_array_get(words, i)), "--"))
            return "--rdzv_id";
    return before;
}

struct dated_data {
    const struct line_origins *origins;
    char run[PATH_MAX];
    struct words *difference;
    bool is_found;
};

static void find_dated_data(void *context, const char *was, const char *is)
{
    struct dated_data *data = context;
    if (data->is_found || !line_has_stamp(&data->origins->was, was))
        return;
    data->is_found = word_evidence_selects_data(data->origins, data->run, was, is);
    if (data->is_found && data->difference)
        words_add(data->difference, "the data of %.200s where this command has %.200s", was, is);
}

/* A requeued job ends what it has begun. But each job of a chain may have a day of its own. */
static bool has_other_dated_data(const json_t *was, const json_t *is,
                                 const struct line_origins *origins, struct words *difference)
{
    struct dated_data data = {.origins = origins, .difference = difference};
    char *base = channel_decode(json_object_get(was, "base"), NULL);
    if (base && strcmp(origins->was.job, origins->is.job) != 0 &&
        !batch_variable(JOB_BOOK_FOLLOWS_VARIABLE) &&
        file_join(data.run, sizeof data.run, base, event_text(was, "task"), NULL) == ONWARD_OK)
        line_entry_list_labels(was, is, find_dated_data, &data);
    free(base);
    return data.is_found;
}

static json_t *match(const json_t *was, const json_t *is, const json_t *evidence,
                     bool notes_guesses, struct words *difference)
{
    const json_t *old = json_object_get(was, "words"), *new = json_object_get(is, "words");
    struct line_origins origins = read_origins(was, is);
    origins.is_same = evidence ? word_evidence_is_same : NULL;
    origins.context = evidence;
    origins.notes_guesses = notes_guesses;
    json_t *words = json_array();
    bool matches = !strcmp(event_text(was, "kind"), event_text(is, "kind"));
    if (!matches && difference)
        words_add(difference, "another verb");
    for (size_t i = 0; matches && (i < json_array_size(old) || i < json_array_size(new)); i++) {
        char *one = channel_decode(json_array_get(old, i), NULL),
             *other = channel_decode(json_array_get(new, i), NULL);
        matches = one && other &&
                  add_word(words, line_match_word(&origins, name_word(new, i), one, other));
        if (!matches && difference)
            words_add(difference, "%.200s where this command has %.200s", one ? one : "nothing",
                      other ? other : "nothing");
        free(one);
        free(other);
    }
    matches = matches && !has_other_dated_data(was, is, &origins, difference);
    clear_origins(&origins);
    if (matches)
        return words;
    json_decref(words);
    return NULL;
}

json_t *line_entry_match(const json_t *was, const json_t *is, struct words *difference)
{
    return match(was, is, NULL, false, difference);
}

json_t *line_entry_match_by_evidence(const json_t *was, const json_t *is, const json_t *evidence)
{
    return line_entry_count_variables(was, is, NULL) == 0 ? match(was, is, evidence, false, NULL)
                                                          : NULL;
}

void line_entry_note_guesses(const json_t *was, const json_t *is, const json_t *evidence)
{
    json_decref(match(was, is, evidence, true, NULL));
}

json_t *line_entry_move(const json_t *was, const json_t *is)
{
    struct line_origins origins = read_origins(was, is);
    json_t *words = json_deep_copy(json_object_get(is, "words"));
    for (size_t i = WORD_ARGUMENTS; i < json_array_size(words); i++) {
        char *word = channel_decode(json_array_get(words, i), NULL);
        char *moved = word && access(word, F_OK) != 0 ? line_move_word(&origins, word) : NULL;
        if (moved)
            json_array_set_new(words, i, encode(moved));
        free(moved);
        free(word);
    }
    clear_origins(&origins);
    return words;
}

size_t line_entry_count_variables(const json_t *was, const json_t *is, struct words *names)
{
    json_t *old = json_object_get(was, "variables"), *new = json_object_get(is, "variables");
    json_t *all = old ? json_copy(old) : NULL, *sum;
    const char *name;
    size_t count = 0;
    json_object_update(all, new);
    json_object_foreach(all, name, sum)
    {
        if (json_equal(json_object_get(old, name), json_object_get(new, name)))
            continue;
        if (names)
            words_add(names, "%s%s", count > 0 ? ", " : "", name);
        count++;
    }
    json_decref(all);
    return count;
}

void line_entry_list_labels(const json_t *was, const json_t *is,
                            void (*take)(void *context, const char *old, const char *new),
                            void *context)
{
    struct line_origins origins = read_origins(was, is);
    const json_t *old = json_object_get(was, "words"), *new = json_object_get(is, "words");
    const char *name;
    json_t *value;
    for (size_t i = 0; i < json_array_size(old) && i < json_array_size(new); i++)
        line_list_labels(json_string_value(json_array_get(old, i)),
                         json_string_value(json_array_get(new, i)), take, context);
    for (const char *const *key = (const char *const[]){"stamped", "folders", NULL}; *key; key++)
        json_object_foreach(json_object_get(was, *key), name, value)
        {
            const char *one = json_string_value(value),
                       *other = event_text(json_object_get(is, *key), name);
            char *word = one && *other ? line_match_word(&origins, name, one, other) : NULL;
            if (word)
                line_list_labels(one, other, take, context);
            free(word);
        }
    clear_origins(&origins);
}

void line_entry_keep_stamps(const json_t *was, const json_t *is)
{
    struct line_origins origins = read_origins(was, is);
    const char *name;
    json_t *value;
    json_object_foreach(json_object_get(was, "stamped"), name, value)
    {
        const char *new = getenv(name);
        char *old = channel_decode(value, NULL);
        char *kept = old && new ? line_match_word(&origins, name, old, new) : NULL;
        if (kept && strcmp(kept, new) != 0 && setenv(name, kept, 1) == 0)
            say("task %s keeps %s=%s", event_text(was, "task"), name, kept);
        free(kept);
        free(old);
    }
    clear_origins(&origins);
}

static void replace_word(char **word, const json_t *by)
{
    static json_t *kept;                   /* Callers borrow the words until the process ends. */
    char *text = channel_decode(by, NULL); /* NULL for words that a verb has added since */
    kept = kept ? kept : json_array();
    if (text && strcmp(text, *word ? *word : "") != 0 &&
        json_array_append_new(kept, json_string_nocheck(text)) == 0)
        *word = (char *)json_string_value(json_array_get(kept, json_array_size(kept) - 1));
    free(text);
}

bool line_entry_apply(const json_t *words, struct task_record *record)
{
    size_t at = WORD_ARGUMENTS;
    char *directory = record->directory;
    replace_word(&directory, json_array_get(words, WORD_DIRECTORY));
    if (directory != record->directory &&
        (chdir(directory) != 0 || setenv("PWD", directory, 1) != 0))
        return false;
    record->directory = directory;
    replace_word(&record->config, json_array_get(words, WORD_CONFIG));
    for (uint32_t i = 0; i < record->argument_count; i++)
        replace_word(&record->arguments[i], json_array_get(words, at++));
    for (uint32_t i = 0; i < record->mpirun.count; i++)
        if (!is_own_option(&record->mpirun, i))
            replace_word(&record->mpirun.at[i], json_array_get(words, at++));
    return true;
}
