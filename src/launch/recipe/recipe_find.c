/* recipe_find.c - see recipe_find.h. */
#include "launch/recipe/recipe_find.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/say.h"
#include "base/words.h"
#include "launch/programs/find.h"
#include "launch/recipe/recipe_file.h"
#include "store/io/file.h"

static const char suffix[] = ".yaml";

static const char *file_of(const char *path)
{
    return strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
}

/* The folders stand in the order of their precedence. The last is that of a build tree. */
static void list_folders(char *text, size_t text_bytes)
{
    char path[PATH_MAX];
    const char *given = getenv("ONWARD_RECIPE_PATH"), *config = getenv("XDG_CONFIG_HOME");
    struct words list = words_start(text, text_bytes);
    words_add(&list, "%s:", given ? given : "");
    if (config && *config)
        words_add(&list, "%s/onward/recipes:", config);
    else if (getenv("HOME"))
        words_add(&list, "%s/.config/onward/recipes:", getenv("HOME"));
    words_add(&list, "/etc/onward/recipes");
    if ((find_installed(ONWARD_DATADIR "/recipes", path, sizeof path) && !access(path, F_OK)) ||
        find_installed(ONWARD_BINDIR "/../share/recipes", path, sizeof path))
        words_add(&list, ":%s", path);
}

static bool is_program(const json_t *patterns, const char *word)
{
    for (size_t i = 0; i < json_array_size(patterns); i++)
        if (fnmatch(json_string_value(json_array_get(patterns, i)), file_of(word), 0) == 0)
            return true;
    return false;
}

/* The code may stand behind a wrapper. Such a word must be a program, unless a container has it. A
 * Python's arguments are its script's, and a line of several programs has no one code. */
static bool find_code(struct recipe_use *use, uint32_t command, bool is_named)
{
    static const char *const containers[] = {"apptainer", "singularity", "shifter", "podman", NULL};
    static const char *const naming_options[] = {"-J", "--job-name", NULL};
    const json_t *patterns = json_object_get(use->recipe, "program");
    char path[PATH_MAX];
    bool is_found = false, is_inside = false;
    for (uint32_t at = 0; at < use->word_count; at++) {
        const char *word = use->words[at];
        is_inside |= begins_with(word, "--container-") || is_one_of(file_of(word), containers);
        if (!strcmp(word, ":"))
            return false;
        if (is_found || at < command || *word == '-' ||
            (at > 0 && is_one_of(use->words[at - 1], naming_options)))
            continue;
        if (!is_named && begins_with(file_of(word), "python"))
            return false;
        is_found = is_program(patterns, word) &&
                   (at == command || is_inside || is_named ||
                    find_program(word, path, sizeof path, NULL) == ONWARD_OK);
        use->program = at;
    }
    if (!is_found && is_named)
        use->program = command;
    return is_found || (is_named && command < use->word_count);
}

static void find_directory(struct recipe_use *use)
{
    static const char *const options[] = {"--chdir", "-D", "-wdir", "--wdir", "-wd", "--pwd", NULL};
    const char *given = NULL;
    for (uint32_t at = 1; at < use->program; at++)
        if (is_one_of(use->words[at], options))
            given = use->words[at + 1];
        else if (begins_with(use->words[at], "--chdir=") || begins_with(use->words[at], "--wdir="))
            given = strchr(use->words[at], '=') + 1;
    if (!given || !realpath(given, use->directory))
        *use->directory = '\0';
}

static int try_file(struct recipe_use *use, uint32_t command, bool is_named, struct error *error)
{
    int code = recipe_file_read(use->path, &use->recipe, error);
    bool fits = find_code(use, command, is_named);
    if (code != ONWARD_OK && !fits && !is_named) {
        say("warning: %s", error->text);
        code = ONWARD_OK;
    } else if (code == ONWARD_OK && fits) {
        find_directory(use);
        recipe_use_evaluate(use, NULL);
        if (recipe_use_applies(use, use->recipe))
            return ONWARD_OK;
    }
    if (code == ONWARD_OK && is_named)
        code = error_set(error, ONWARD_ERR_INPUT,
                         "%.500s: expected a command that this recipe fits", use->path);
    recipe_use_clear(use);
    return code;
}

static int is_recipe(const struct dirent *entry)
{
    return *entry->d_name != '.' && ends_with(entry->d_name, suffix);
}

/* A recipe hides those of the same name in later folders. */
static int try_folder(struct recipe_use *use, uint32_t command, const char *wanted,
                      const char *folder, json_t *seen, struct error *error)
{
    struct dirent **entries = NULL;
    int code = ONWARD_OK, count = scandir(folder, &entries, is_recipe, alphasort);
    for (int i = 0; i < count; free(entries[i++])) {
        const char *file = entries[i]->d_name;
        if (code != ONWARD_OK || use->recipe)
            continue;
        snprintf(use->name, sizeof use->name, "%.*s", (int)(strlen(file) - strlen(suffix)), file);
        if (json_object_get(seen, use->name) || (wanted && strcmp(wanted, use->name) != 0))
            continue;
        json_object_set_new_nocheck(seen, use->name, json_true());
        code = file_join(use->path, sizeof use->path, folder, file, error);
        if (code == ONWARD_OK)
            code = try_file(use, command, wanted != NULL, error);
    }
    free(entries);
    return code;
}

int recipe_find(struct recipe_use *use, uint32_t command, const char *wanted, struct error *error)
{
    char folders[4 * PATH_MAX], *rest = NULL;
    wanted = wanted && *wanted ? wanted : NULL;
    if (wanted && !strcmp(wanted, RECIPE_NONE))
        return ONWARD_OK;
    if (wanted && (strchr(wanted, '/') || ends_with(wanted, suffix) || ends_with(wanted, ".yml"))) {
        if (!realpath(wanted, use->name))
            return error_set_errno(error, ONWARD_ERR_INPUT, errno, "the recipe %.500s", wanted);
        snprintf(use->path, sizeof use->path, "%s", wanted);
        return try_file(use, command, true, error);
    }
    json_t *seen = json_object();
    int code = ONWARD_OK;
    list_folders(folders, sizeof folders);
    for (const char *folder = strtok_r(folders, ":", &rest);
         folder && code == ONWARD_OK && !use->recipe; folder = strtok_r(NULL, ":", &rest))
        code = try_folder(use, command, wanted, folder, seen, error);
    json_decref(seen);
    if (code != ONWARD_OK || use->recipe || !wanted)
        return code;
    list_folders(folders, sizeof folders);
    return error_set(error, ONWARD_ERR_INPUT, "the recipe %.60s: expected %.60s%s in one of %.500s",
                     wanted, wanted, suffix, folders + (*folders == ':'));
}
