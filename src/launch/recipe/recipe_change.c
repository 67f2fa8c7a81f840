/* recipe_change.c - see recipe_change.h. */
#include "launch/recipe/recipe_change.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/match.h"
#include "launch/follow/event.h"
#include "launch/recipe/lammps_start.h"
#include "store/io/file.h"

struct changing {
    const struct recipe_use *use;
    json_t *words;
    char *text; /* of the changed input; NULL: unchanged */
    struct error *error;
};

static int lack_value(const struct changing *changing, const char *key, const char *form)
{
    return error_set(changing->error, ONWARD_ERR_INPUT,
                     "%.300s: %s: `%.200s': expected a value for each name in it",
                     changing->use->path, key, form);
}

static const char *word_at(const struct changing *changing, size_t at)
{
    return json_string_value(json_array_get(changing->words, at));
}

/* The next word is the option's value, unless it looks like an option. */
static void drop(struct changing *changing, const char *name)
{
    for (size_t at = changing->use->program + 1; word_at(changing, at);) {
        const char *word = word_at(changing, at), *next = word_at(changing, at + 1);
        if (!begins_with(word, name) || (word[strlen(name)] && word[strlen(name)] != '=')) {
            at++;
            continue;
        }
        if (!word[strlen(name)] && next && *next != '-')
            json_array_remove(changing->words, at + 1);
        json_array_remove(changing->words, at);
    }
}

static int add(struct changing *changing, const char *form)
{
    char *word = recipe_use_fill(changing->use, form, NULL);
    bool is_added = word && json_array_append_new(changing->words, json_string_nocheck(word)) == 0;
    free(word);
    return is_added ? ONWARD_OK : lack_value(changing, "add", form);
}

static int read_other(struct changing *changing, const char *form)
{
    char path[PATH_MAX];
    if (!recipe_use_path(changing->use, form, NULL, path))
        return lack_value(changing, "read", form);
    free(changing->text);
    changing->text = recipe_use_read(path, 0);
    return changing->text ? ONWARD_OK
                          : error_set_errno(changing->error, ONWARD_ERR_IO, errno, "%.500s", path);
}

/* The expression sees no comments. The groups are copied from the text as the user wrote it. */
static int replace(struct changing *changing, const json_t *change)
{
    const struct recipe_use *use = changing->use;
    const char *old = changing->text ? changing->text : use->input,
               *form = event_text(change, "with");
    char *bare = old ? recipe_use_strip(use, old) : NULL, *text = NULL;
    struct pattern_match match;
    regex_t compiled;
    size_t size, copied = 0;
    bool has_match = false, lacks_value = false;
    if (!bare || !recipe_use_compile(use, json_object_get(change, "replace"), &compiled)) {
        free(bare);
        return error_set(changing->error, ONWARD_ERR_INPUT,
                         "%.300s: replace: expected the value `input', and its text", use->path);
    }
    FILE *stream = open_memstream(&text, &size);
    for (size_t at = 0; stream && pattern_next(&compiled, bare, at, &match);
         at = pattern_behind(&match)) {
        struct pattern_match written = match;
        written.text = old;
        fwrite(old + copied, 1, (size_t)match.groups[0].rm_so - copied, stream);
        lacks_value |= pattern_fill(stream, form, use->values, &written, false) != NULL;
        copied = (size_t)match.groups[0].rm_eo;
        has_match = true;
    }
    bool is_written = stream && fputs(old + copied, stream) >= 0;
    if (stream && fclose(stream) != 0)
        is_written = false;
    regfree(&compiled);
    free(bare);
    free(has_match ? changing->text : text);
    changing->text = has_match ? text : changing->text;
    if (!is_written)
        return error_set(changing->error, ONWARD_ERR_MEMORY, "no memory for a copy of the input");
    return lacks_value ? lack_value(changing, "with", form) : ONWARD_OK;
}

static int apply(struct changing *changing, const json_t *changes)
{
    int code = ONWARD_OK;
    for (size_t i = 0; code == ONWARD_OK && i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        const json_t *drops = json_object_get(change, "drop"),
                     *adds = json_object_get(change, "add");
        if (!recipe_use_applies(changing->use, change))
            continue;
        for (size_t k = 0; k < json_array_size(drops); k++)
            drop(changing, json_string_value(json_array_get(drops, k)));
        for (size_t k = 0; code == ONWARD_OK && k < json_array_size(adds); k++)
            code = add(changing, json_string_value(json_array_get(adds, k)));
        if (code == ONWARD_OK && json_object_get(change, "read"))
            code = read_other(changing, event_text(change, "read"));
        if (code == ONWARD_OK && json_object_get(change, "replace"))
            code = replace(changing, change);
    }
    return code;
}

/* The copy has the input's name, since a code may look at its ending. */
static int write_copy(struct changing *changing, const char *folder, char path[PATH_MAX])
{
    const char *input = recipe_use_value(changing->use, "input");
    char name[NAME_MAX + 1];
    bool is_standard = !input || !strcmp(input, RECIPE_STANDARD_INPUT), is_named = false;
    snprintf(name, sizeof name, "changed.%s",
             is_standard           ? "in"
             : strrchr(input, '/') ? strrchr(input, '/') + 1
                                   : input);
    int code = file_join(path, PATH_MAX, folder, name, changing->error);
    if (code == ONWARD_OK)
        code = file_replace(path, changing->text, strlen(changing->text), changing->error);
    if (code != ONWARD_OK || is_standard)
        return code;
    for (size_t at = changing->use->program + 1; word_at(changing, at); at++) {
        const char *word = word_at(changing, at), *equals = strchr(word, '=');
        int kept = *word == '-' && equals ? (int)(equals + 1 - word) : 0;
        char changed[2 * PATH_MAX];
        if (strcmp(word + kept, input) != 0)
            continue;
        snprintf(changed, sizeof changed, "%.*s%s", kept, word, path);
        is_named = json_array_set_new(changing->words, at, json_string_nocheck(changed)) == 0;
    }
    *path = '\0';
    return is_named ? ONWARD_OK
                    : error_set(changing->error, ONWARD_ERR_INPUT,
                                "%.300s: the changed copy of %.200s cannot reach the code: "
                                "expected a word of the command that names the input",
                                changing->use->path, input);
}

int recipe_change(const struct recipe_use *use, const struct restart_set *restart,
                  const char *folder, struct recipe_start *start, struct error *error)
{
    struct changing changing = {use, start->words = json_array(), NULL, error};
    int code = ONWARD_OK;
    *start->input = '\0';
    for (uint32_t i = 0; code == ONWARD_OK && i < use->word_count; i++)
        if (json_array_append_new(changing.words, json_string_nocheck(use->words[i])) != 0)
            code = error_set(error, ONWARD_ERR_MEMORY, "no memory for the line of the job step");
    if (code == ONWARD_OK && recipe_use_is_lammps(use))
        code = lammps_start_write(use, restart, &changing.text, error);
    if (code == ONWARD_OK && *restart->path)
        code = apply(&changing, json_object_get(use->recipe, "go_on"));
    if (code == ONWARD_OK)
        code = apply(&changing, json_object_get(use->recipe, "start"));
    if (code == ONWARD_OK && changing.text)
        code = write_copy(&changing, folder, start->input);
    free(changing.text);
    return code;
}
