/* restart_set.c - see restart_set.h. */
#include "launch/recipe/restart_set.h"

#include <errno.h>
#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "store/inputs/content.h"
#include "store/io/file.h"

enum { ENDING_BYTES = 256 };
static const char step_mark[] = "{step}", torn_suffix[] = ".torn";

struct entry {
    char *path;
    char step[sizeof((struct restart_set *)0)->step];
    int64_t written_ns;
    bool is_folder;
    bool is_alone; /* The file is a set by itself. */
};

struct entries {
    struct entry *at;
    size_t count;
    bool lacks_memory;
};

static const json_t *restart_key(const struct recipe_use *use, const char *key)
{
    return json_object_get(json_object_get(use->recipe, "restart"), key);
}

/* Writes what stands in the file's name where the form has {step}. That must be a number. */
static bool take_step(const struct recipe_use *use, const char *form, struct entry *entry)
{
    const char *mark = strstr(form, step_mark), *name = strrchr(entry->path, '/');
    char *front = strndup(form, (size_t)(mark - form)), *end;
    char *before = front ? recipe_use_fill(use, front, NULL) : NULL;
    char *behind = recipe_use_fill(use, mark + strlen(step_mark), NULL);
    size_t skipped = !before ? 0 : strlen(strrchr(before, '/') ? strrchr(before, '/') + 1 : before);
    size_t around = skipped + (behind ? strlen(behind) : 0);
    name = name ? name + 1 : entry->path;
    if (before && behind && strlen(name) > around)
        snprintf(entry->step, sizeof entry->step, "%.*s", (int)(strlen(name) - around),
                 name + skipped);
    free(front);
    free(before);
    free(behind);
    (void)strtod(entry->step, &end);
    return end > entry->step && !*end && !entry->step[strspn(entry->step, "0123456789.e+-")];
}

static void add_form(struct entries *entries, const struct recipe_use *use, const char *form)
{
    char wild[PATH_MAX];
    const char *mark = strstr(form, step_mark);
    struct stat status;
    glob_t found;
    if (mark)
        snprintf(wild, sizeof wild, "%.*s*%s", (int)(mark - form), form, mark + strlen(step_mark));
    recipe_use_glob(use, mark ? wild : form, &found);
    struct entry *more = realloc(entries->at, (entries->count + found.gl_pathc + 1) * sizeof *more);
    entries->at = more ? more : entries->at;
    entries->lacks_memory |= !more;
    for (size_t i = 0; more && i < found.gl_pathc; i++) {
        struct entry entry = {.path = found.gl_pathv[i]};
        if (ends_with(entry.path, torn_suffix) || (mark && !take_step(use, form, &entry)) ||
            stat(entry.path, &status) != 0)
            continue;
        entry.written_ns = content_time(&status);
        entry.is_folder = S_ISDIR(status.st_mode);
        entry.is_alone = !entry.is_folder && (!mark || !strpbrk(form, "*?[,"));
        if ((entry.path = strdup(entry.path)))
            more[entries->count++] = entry;
        entries->lacks_memory |= !entry.path;
    }
    globfree(&found);
}

static int compare_newest_first(const void *left, const void *right)
{
    const struct entry *a = left, *b = right;
    double steps = strtod(b->step, NULL) - strtod(a->step, NULL);
    if (steps != 0)
        return steps > 0 ? 1 : -1;
    if (!*a->step && a->written_ns != b->written_ns)
        return a->written_ns < b->written_ns ? 1 : -1;
    return strcmp(a->path, b->path);
}

static struct entries list(const struct recipe_use *use, const char *beginning)
{
    struct entries entries = {.at = NULL};
    const json_t *forms = restart_key(use, "files");
    for (size_t i = 0; i < json_array_size(forms); i++)
        if (begins_with(json_string_value(json_array_get(forms, i)), beginning))
            add_form(&entries, use, json_string_value(json_array_get(forms, i)));
    if (entries.count > 0)
        qsort(entries.at, entries.count, sizeof *entries.at, compare_newest_first);
    return entries;
}

static void clear(struct entries *entries)
{
    for (size_t i = 0; i < entries->count; i++)
        free(entries->at[i].path);
    free(entries->at);
}

/* A file is known by its time, since a code renames its old restart. A folder is known by its step,
 * since a code may add files to the folder that it starts from. */
static const char *write_identity(const struct entry *entry, char *text, size_t text_bytes)
{
    if (entry->is_folder && *entry->step)
        snprintf(text, text_bytes, "step %s", entry->step);
    else
        snprintf(text, text_bytes, "%lld", (long long)entry->written_ns);
    return text;
}

json_t *restart_set_list_old(const struct recipe_use *use)
{
    char text[80];
    struct entries entries = list(use, "");
    json_t *before = json_object();
    for (size_t i = 0; i < entries.count; i++)
        json_object_set_new(before, write_identity(&entries.at[i], text, sizeof text), json_true());
    clear(&entries);
    if (!entries.lacks_memory)
        return before;
    json_decref(before);
    return NULL;
}

static void leave_out_old(struct entries *entries, const json_t *before)
{
    char text[80];
    size_t kept = 0;
    for (const struct entry *entry = entries->at; entry < entries->at + entries->count; entry++)
        if (json_object_get(before, write_identity(entry, text, sizeof text)))
            free(entry->path);
        else
            entries->at[kept++] = *entry;
    entries->count = kept;
}

struct contents {
    size_t count; /* of files */
    int64_t written_ns;
    bool has_endings;
};

static bool has_ending(const regex_t *ending, const char *path)
{
    struct pattern_match match;
    char *text = recipe_use_read(path, ENDING_BYTES);
    size_t length = text ? strlen(text) : 0;
    while (length > 0 && strchr(" \r\n", text[length - 1]))
        text[--length] = '\0';
    bool is_found = false;
    for (size_t at = 0; text && pattern_next(ending, text, at, &match); at = pattern_behind(&match))
        is_found = (size_t)match.groups[0].rm_eo == length;
    free(text);
    return is_found;
}

/* `ending` may be NULL. */
static struct contents look_into(const struct entry *first, const struct entry *end,
                                 const regex_t *ending)
{
    struct contents contents = {.has_endings = ending != NULL};
    for (const struct entry *entry = first; entry < end; entry++) {
        FTS *tree = fts_open((char *[]){entry->path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
        contents.has_endings &= tree != NULL;
        for (const FTSENT *file; tree && (file = fts_read(tree));) {
            if (file->fts_info != FTS_F)
                continue;
            contents.count++;
            if (content_time(file->fts_statp) > contents.written_ns)
                contents.written_ns = content_time(file->fts_statp);
            contents.has_endings = contents.has_endings && has_ending(ending, file->fts_path);
        }
        if (tree)
            fts_close(tree);
    }
    return contents;
}

static const struct entry *end_of_set(const struct entry *first, const struct entry *last)
{
    const struct entry *end = first + (first < last);
    while (end < last && *first->step && !strcmp(end->step, first->step))
        end++;
    return end;
}

/* A code writes one set after the other, so only the newest can lack files. */
static bool is_whole(const struct restart_search *search, const struct entry *first,
                     const struct entry *last, bool is_newest, int64_t *written_ns)
{
    const struct entry *end = end_of_set(first, last);
    regex_t ending;
    bool knows_ending =
        recipe_use_compile(search->use, restart_key(search->use, "ending"), &ending);
    struct contents own = look_into(first, end, knows_ending ? &ending : NULL);
    if (knows_ending)
        regfree(&ending);
    *written_ns = own.written_ns;
    if (own.count == 0 || !strcmp(json_string_value(restart_key(search->use, "whole")), "always"))
        return own.count > 0;
    if (knows_ending && first->is_alone)
        return own.has_endings;
    if (!is_newest || own.written_ns <= search->closed_ns)
        return true;
    return own.has_endings && end < last &&
           own.count >= look_into(end, end_of_set(end, last), NULL).count;
}

static int set_aside(const struct entry *first, const struct entry *end, json_t *paths,
                     struct error *error)
{
    char path[PATH_MAX + sizeof torn_suffix];
    json_array_append_new(paths, json_string_nocheck(first->path));
    for (const struct entry *entry = first; entry < end; entry++) {
        snprintf(path, sizeof path, "%s%s", entry->path, torn_suffix);
        file_remove_tree(path);
        if (rename(entry->path, path) != 0 && errno != ENOENT)
            return error_set_errno(error, ONWARD_ERR_IO, errno, "renaming to %.500s", path);
    }
    return ONWARD_OK;
}

int restart_set_find(const struct restart_search *search, struct restart_set *found,
                     struct error *error)
{
    struct entries entries = list(search->use, "");
    int code = entries.lacks_memory
                   ? error_set(error, ONWARD_ERR_MEMORY, "no memory for the restart files")
                   : ONWARD_OK;
    leave_out_old(&entries, search->before);
    const struct entry *first = entries.at, *last = entries.at + entries.count;
    int64_t written_ns = 0;
    for (; code == ONWARD_OK && first < last; first = end_of_set(first, last)) {
        if (is_whole(search, first, last, first == entries.at, &written_ns))
            break;
        if (search->set_aside)
            code = set_aside(first, end_of_set(first, last), search->set_aside, error);
    }
    *found = (struct restart_set){.written_ns = first < last ? written_ns : 0};
    if (first < last) {
        snprintf(found->path, sizeof found->path, "%s", first->path);
        memcpy(found->step, first->step, sizeof found->step);
    }
    clear(&entries);
    return code;
}

void restart_set_prune(const struct recipe_use *use, int kept)
{
    struct entries entries = list(use, "{folder}/");
    const struct entry *first = entries.at, *last = entries.at + entries.count;
    for (int i = 0; i < kept; i++)
        first = end_of_set(first, last);
    for (; first < last; first++)
        file_remove_tree(first->path);
    clear(&entries);
}
