/* inputs_compare.c - compares the inputs of a start with the stored ones, and words the result. */
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/match.h"
#include "base/say.h"
#include "base/words.h"
#include "store/inputs/content.h"
#include "store/inputs/content_tree.h"
#include "store/inputs/inputs_internal.h"
#include "store/inputs/read_files.h"
#include "store/io/file.h"

enum { MOST_NAMED = 3 };

/* A list of differences, of which the first few are named. */
struct differences {
    struct words words;
    uint32_t count;
};

struct comparison {
    struct inputs *inputs;
    const char *was_in, *is_in; /* the working directories; was_in is "" without inputs.json */
    bool may_edit, trusts_words, lacks_output;
    struct differences changes, remarks;
};

/* ---- standard input ----
 * Compares standard input with what the launcher has stored of an earlier start,
 * without taking anything from it. */

enum { BEGINNING_BYTES = 65536, WRITER_LIMIT_MS = 1000 };

struct beginning {
    char bytes[BEGINNING_BYTES];
    ssize_t count; /* below 0 if nothing can be read */
    off_t size;    /* of the whole input; -1 if its end has not come */
};

static void read_file(int fd, struct beginning *beginning)
{
    struct stat status;
    bool is_file = fstat(fd, &status) == 0 && S_ISREG(status.st_mode);
    beginning->count = is_file ? pread(fd, beginning->bytes, BEGINNING_BYTES, 0) : -1;
    beginning->size = is_file ? status.st_size : -1;
}

/* tee copies what is in a pipe, and leaves it there. */
static void read_pipe(struct beginning *beginning, bool waits)
{
    int copy[2];
    struct pollfd end = {.fd = STDIN_FILENO};
    bool has_ended = poll(&end, 1, waits ? WRITER_LIMIT_MS : 0) > 0;
    if (pipe2(copy, O_CLOEXEC | O_NONBLOCK) != 0)
        return;
    fcntl(copy[1], F_SETPIPE_SZ, fcntl(STDIN_FILENO, F_GETPIPE_SZ));
    if (tee(STDIN_FILENO, copy[1], BEGINNING_BYTES, SPLICE_F_NONBLOCK) > 0)
        beginning->count = read(copy[0], beginning->bytes, BEGINNING_BYTES);
    if (has_ended && beginning->count < BEGINNING_BYTES)
        beginning->size = beginning->count;
    close(copy[0]);
    close(copy[1]);
}

/* The names are those of host/setup/stored_input.h. */
static void read_stored(const char *run_directory, struct beginning *beginning)
{
    static const char *const names[] = {"stdin", "stdin.part"};
    char path[PATH_MAX];
    uint64_t size;
    int fd;
    beginning->count = -1;
    for (int is_part = 0; is_part < 2 && beginning->count < 0; is_part++) {
        if (file_join(path, sizeof path, run_directory, names[is_part], NULL) != ONWARD_OK ||
            file_open_plain(path, &fd, &size, NULL) != ONWARD_OK)
            continue;
        read_file(fd, beginning);
        close(fd);
        if (is_part)
            beginning->size = -1;
    }
}

static bool ends_before(const struct beginning *one, const struct beginning *other)
{
    return one->size >= 0 && (one->size < other->size || one->size < other->count);
}

/* Compares the first 64 KiB, which a pipe can hold, and the length if both ends are known. Waits at
 * most a second for a pipe's writer. An input of which nothing has come counts as equal. */
static bool standard_input_differs(const char *run_directory)
{
    struct stat status;
    struct beginning *was = malloc(2 * sizeof *was);
    if (!was)
        return false;
    struct beginning *is = was + 1;
    is->count = is->size = -1;
    read_stored(run_directory, was);
    if (was->count >= 0 && fstat(STDIN_FILENO, &status) == 0 && S_ISFIFO(status.st_mode))
        read_pipe(is, was->count > 0);
    else if (was->count >= 0 && lseek(STDIN_FILENO, 0, SEEK_CUR) == 0)
        read_file(STDIN_FILENO, is);
    bool differs =
        is->count > 0 && (ends_before(was, is) || ends_before(is, was) ||
                          memcmp(was->bytes, is->bytes,
                                 (size_t)(was->count < is->count ? was->count : is->count)) != 0);
    free(was);
    return differs;
}

/* ---- the comparison ---- */

__attribute__((format(printf, 2, 3))) static void note(struct differences *list, const char *format,
                                                       ...)
{
    char text[256];
    va_list arguments;
    if (list->count++ >= MOST_NAMED)
        return;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    words_add(&list->words, "%s%s", list->count > 1 ? "; " : "", text);
}

static void finish(struct differences *list)
{
    if (list->count > MOST_NAMED)
        words_add(&list->words, "; and %u more", list->count - MOST_NAMED);
}

/* The end of a long path says more than its beginning. */
static const char *shorten(const char *text, char brief[64])
{
    size_t length = strlen(text);
    if (length < 64)
        return text;
    const char *end = text + length - 56;
    while ((*end & 0xc0) == 0x80) /* inside a character of UTF-8 */
        end++;
    snprintf(brief, 64, "...%s", end);
    return brief;
}

/* Returns the part of a word that may name a file, relative to the working directory. */
static const char *relative(const json_t *entry, const char *directory)
{
    const char *text = entry_text(entry, "text"), *option = entry_text(entry, "option");
    size_t length = strlen(directory);
    if (begins_with(text, option))
        text += strlen(option);
    if (length > 1 && begins_with(text, directory) && (text[length] == '/' || !text[length]))
        return text[length] ? text + length + 1 : ".";
    return begins_with(text, "./") ? text + 2 : text;
}

static bool agree(const json_t *was, const json_t *is, const char *key)
{
    return strcmp(entry_text(was, key), entry_text(is, key)) == 0;
}

static bool is_same_text(const struct comparison *c, const json_t *was, const json_t *is)
{
    if (c->trusts_words && json_object_get(is, "word"))
        return true;
    if (agree(was, is, "text") || (*entry_text(is, "interpreter") && agree(was, is, "interpreter")))
        return true;
    return json_object_get(is, "role") && agree(was, is, "option") &&
           strcmp(relative(was, c->was_in), relative(is, c->is_in)) == 0;
}

static void note_other_text(struct comparison *c, const char *name, const json_t *was,
                            const json_t *is)
{
    char one[64], other[64];
    const char *old = shorten(entry_text(was, "text"), one),
               *new = shorten(entry_text(is, "text"), other);
    if (json_object_get(is, "word")) /* The number of a word includes onward's own. */
        note(&c->changes, "the command has `%s' in place of `%s'", new, old);
    else
        note(&c->changes, "%s was %s, is %s", name, old, new);
}

static void compare_checksums(struct comparison *c, const char *name, const char *was,
                              const char *is)
{
    size_t length = strcspn(was, " ");
    if (length != strcspn(is, " ") || strncmp(was, is, length) != 0)
        note(&c->changes, "%s has other contents", name);
    else if (was[length] && strcmp(was, is) != 0)
        note(&c->remarks, "%s was written again, and only samples of it were compared", name);
}

static void compare_contents(struct comparison *c, const char *name, const json_t *was,
                             const json_t *is)
{
    char brief[64];
    const char *file = json_object_get(is, "text") ? shorten(relative(is, c->is_in), brief) : name;
    enum content_match match = content_compare(was, is);
    if (match == CONTENT_UNSURE)
        note(&c->remarks, "%s was written again, and only samples of it were compared", file);
    else if (match == CONTENT_OTHER && !is_same_text(c, was, is))
        note_other_text(c, name, was, is);
    else if (match == CONTENT_OTHER && entry_has_role(was, "script"))
        note(c->may_edit ? &c->remarks : &c->changes, "%s was edited", file);
    else if (match == CONTENT_OTHER)
        note(&c->changes, "%s%s has other contents",
             entry_has_role(is, "program") ? "the program " : "", file);
}

static bool has_too_many_files(const json_t *entry)
{
    return json_integer_value(json_object_get(entry, "files")) > TREE_MOST_FILES;
}

/* An output stays one in all later starts. */
static void inherit_output(struct comparison *c, const json_t *was, json_t *is)
{
    char brief[64];
    c->lacks_output |= !content_is_known(is) && !json_object_get(is, "files");
    content_forget(is);
    json_object_set_new(is, "role", json_string("output"));
    if (!json_is_true(json_object_get(was, "existed")))
        return;
    json_object_set_new(is, "existed", json_true());
    note(&c->remarks, "%s changed while the task ran, and counts as its output",
         shorten(relative(is, c->is_in), brief));
}

static bool has_bytes(const json_t *entry)
{
    return json_integer_value(json_object_get(entry, "size")) > 0;
}

/* A file that is gone is no change: if the program still needs it, the program says so. A file that
 * was absent or empty is probably an output that was written in the task's last moment. */
static void compare_entry(struct comparison *c, const char *name, const json_t *was, json_t *is)
{
    char brief[64];
    bool are_files = has_bytes(was) && content_is_known(is) && agree(was, is, "option");
    if (!json_object_get(is, "word") && !json_object_get(is, "role") && ends_with(name, "data"))
        compare_checksums(c, name, entry_text(was, "text"), entry_text(is, "text"));
    else if (are_files)
        compare_contents(c, name, was, is);
    else if (!is_same_text(c, was, is))
        note_other_text(c, name, was, is);
    else if (entry_has_role(was, "output"))
        inherit_output(c, was, is);
    else if (has_too_many_files(was) || has_too_many_files(is))
        note(&c->remarks, "%s has more than %d files, and is not compared",
             shorten(relative(is, c->is_in), brief), TREE_MOST_FILES);
    else if (content_is_known(was) && !content_is_known(is))
        json_object_update(is, (json_t *)was); /* The file may come back. */
    else if (json_object_get(was, "role") && json_object_get(is, "word") && has_bytes(is))
        note(&c->remarks, "%s is new", shorten(relative(is, c->is_in), brief));
}

/* Values and modules that only one side knows are passed over: another release may have other keys,
 * and only a launcher follows imports. The words of a command must all be there. */
static void compare_all(struct comparison *c, json_t *stored, json_t *entries)
{
    static const char kind[] = KIND_NAME;
    char brief[64];
    const char *name;
    json_t *entry;
    if (!agree(json_object_get(stored, kind), json_object_get(entries, kind), "text")) {
        note_other_text(c, kind, json_object_get(stored, kind), json_object_get(entries, kind));
        return;
    }
    json_object_foreach(entries, name, entry)
    {
        const json_t *was = json_object_get(stored, name);
        if (*c->was_in && strcmp(name, CONFIG_NAME) == 0)
            continue; /* The path counts only where an earlier release stored no values. */
        if (was)
            compare_entry(c, name, was, entry);
        else if (json_object_get(entry, "word"))
            note(&c->changes, "the command now has `%s'",
                 shorten(entry_text(entry, "text"), brief));
    }
    json_object_foreach(stored, name, entry)
    {
        if (json_object_get(entries, name))
            continue;
        if (json_object_get(entry, "word"))
            note(&c->changes, "the command lacks `%s'", shorten(entry_text(entry, "text"), brief));
        else if (entry_has_role(entry, "data")) /* A resume has no standard input of its own. */
            json_object_set(entries, name, entry);
    }
}

static bool is_named_file(const struct inputs *inputs, const char *path)
{
    struct stat file, named;
    size_t count = stat(path, &file) == 0 ? json_array_size(inputs->described) : 0;
    for (size_t i = 0; i < count; i++) {
        const json_t *other = json_array_get(json_array_get(inputs->described, i), 1);
        if (stat(json_string_value(other), &named) == 0 && named.st_ino == file.st_ino &&
            named.st_dev == file.st_dev)
            return true;
    }
    return false;
}

/* A file that the command names has been compared already, by the rules of its role. */
static void note_read_file(void *context, const char *path, bool is_output)
{
    char brief[64];
    struct comparison *c = context;
    const struct inputs_first_versions *first = &c->inputs->first;
    if (is_named_file(c->inputs, path) || (first->are_used && first->has(first->context, path)))
        return;
    if (is_output)
        note(&c->remarks, "%s changed while the task ran, and counts as its output",
             shorten(path, brief));
    else
        note(&c->changes, "%s has other contents", shorten(path, brief));
    c->inputs->has_other_reads |= !is_output;
}

/* Returns the time of the newest edit, apart from those of scripts. */
static double use_first_versions(const struct inputs *inputs, const json_t *stored)
{
    const char *name;
    json_t *is;
    double newest_s = 0;
    json_object_foreach(inputs->first.are_used ? inputs->entries : NULL, name, is)
    {
        json_t *was = json_object_get(stored, name), *file = NULL;
        for (size_t i = 0;
             (file = json_array_get(inputs->described, i)) && json_array_get(file, 2) != is;)
            i++;
        if (!file || !content_is_known(was) || !content_is_known(is) || !agree(was, is, "text") ||
            content_compare(was, is) != CONTENT_OTHER ||
            !inputs->first.has(inputs->first.context, json_string_value(json_array_get(file, 1))))
            continue;
        double time_s = (double)json_integer_value(json_object_get(is, "time")) / 1e9;
        newest_s = time_s > newest_s && !entry_has_role(was, "script") ? time_s : newest_s;
        content_forget(is);
        json_object_update(is, was);
    }
    return newest_s;
}

int inputs_judge(struct inputs *inputs, const struct rundir *rundir, bool may_edit,
                 struct inputs_verdict *verdict, struct error *error)
{
    json_t *stored = NULL;
    *verdict = (struct inputs_verdict){.is_changed = false};
    if (!inputs || inputs->has_failed)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory to compare the task's inputs");
    inputs->is_stored = false;
    int code =
        inputs_load(rundir, json_object_get(inputs->entries, CONFIG_NAME) != NULL, &stored, error);
    if (!stored)
        return code;
    struct comparison c = {.inputs = inputs,
                           .was_in = entry_text(stored, "directory"),
                           .is_in = entry_text(inputs->root, "directory"),
                           .may_edit = may_edit,
                           .trusts_words = inputs->trusts_words,
                           .changes.words = words_start(verdict->changes, sizeof verdict->changes),
                           .remarks.words = words_start(verdict->remarks, sizeof verdict->remarks)};
    verdict->kept_edit_s = use_first_versions(inputs, json_object_get(stored, "inputs"));
    compare_all(&c, json_object_get(stored, "inputs"), inputs->entries);
    read_files_visit_changed(rundir_path(rundir), note_read_file, &c);
    if (c.changes.count == 0 && inputs->has_standard_input &&
        standard_input_differs(rundir_path(rundir)))
        note(&c.changes, "standard input has other contents");
    finish(&c.changes);
    finish(&c.remarks);
    verdict->is_changed = c.changes.count > 0;
    verdict->lacks_output = c.lacks_output;
    inputs->is_stored = json_equal(stored, inputs->root);
    json_decref(stored);
    return ONWARD_OK;
}

/* The block and recipes complete without a checkpoint of their last step, and so may a script. */
static void describe_going_on(const struct rundir *rundir, bool is_finished, char *text,
                              size_t size)
{
    struct task_record record;
    struct run_status status;
    snprintf(text, size, "keeps it");
    if (!is_finished || rundir_read_task(rundir, &record, NULL) != ONWARD_OK)
        return;
    bool has_fixed_ranks = task_record_has_fixed_ranks(&record);
    task_record_clear(&record);
    if (!has_fixed_ranks || rundir_read_status(rundir, &status, NULL) != ONWARD_OK ||
        status.step <= 0 || status.checkpoint_step >= status.step)
        return;
    if (status.checkpoint_step > 0)
        snprintf(text, size, "goes back to the checkpoint of step %lld",
                 (long long)status.checkpoint_step);
    else
        snprintf(text, size, "starts at step 0, since the task has no checkpoint");
}

int inputs_refuse(const struct rundir *rundir, const struct inputs_verdict *verdict,
                  bool is_finished, const char *option, struct error *error)
{
    char going_on[64];
    describe_going_on(rundir, is_finished, going_on, sizeof going_on);
    return error_set(error, ONWARD_ERR_OTHER_TASK,
                     "task %s was %s with other inputs: %s. Expected the same inputs, another "
                     "task ID, %safresh (removes the stored state), or %sgo-on (%s)",
                     strrchr(rundir_path(rundir), '/') + 1, is_finished ? "completed" : "started",
                     verdict->changes, option, option, going_on);
}

int inputs_admit(struct inputs *inputs, const struct rundir *rundir, enum inputs_rule rule,
                 bool is_finished, const char *option, struct inputs_verdict *verdict,
                 struct error *error)
{
    const char *task = strrchr(rundir_path(rundir), '/') + 1;
    int code = inputs_judge(inputs, rundir, !is_finished && rule != INPUTS_AFRESH, verdict, error);
    if (code != ONWARD_OK)
        return code;
    if (verdict->is_changed && rule != INPUTS_GO_ON)
        return inputs_refuse(rundir, verdict, is_finished, option, error);
    if (verdict->is_changed)
        say("task %s goes on with other inputs: %s", task, verdict->changes);
    if (*verdict->remarks)
        say("task %s%s: %s", task, is_finished ? "" : " goes on", verdict->remarks);
    return ONWARD_OK;
}
