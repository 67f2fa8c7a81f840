/* restart_note.c - see restart_note.h. */
#include "launch/recipe/restart_note.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/recipe_notes.h"
#include "base/words.h"
#include "launch/programs/find.h"
#include "launch/programs/library_use.h"
#include "launch/recipe/lammps_start.h"
#include "store/io/file.h"

bool restart_note_is_wanted(const struct recipe_use *use)
{
    return recipe_use_is_lammps(use) || recipe_use_says(use, "follow");
}

int restart_note_check_program(const struct recipe_use *use, struct error *error)
{
    char path[PATH_MAX];
    bool is_found = find_program(use->words[use->program], path, sizeof path, NULL) == ONWARD_OK;
    bool is_unfit = is_found && library_is_linked_statically(path);
    return is_unfit ? error_set(error, ONWARD_ERR_INPUT,
                                "%.300s: expected a program that is not linked statically, so that "
                                "onward sees its files",
                                path)
                    : ONWARD_OK;
}

static int name_file(const struct recipe_use *use, const char *name, char path[PATH_MAX],
                     struct error *error)
{
    return file_join(path, PATH_MAX, recipe_use_value(use, "folder"), name, error);
}

int restart_note_plan(const struct recipe_use *use, struct error *error)
{
    char path[PATH_MAX] = "", text[3 * PATH_MAX];
    struct words plan = words_start(text, sizeof text);
    const json_t *programs = json_object_get(use->recipe, "program");
    const json_t *forms = json_object_get(json_object_get(use->recipe, "restart"), "files");
    bool is_lammps = recipe_use_is_lammps(use);
    if (!is_lammps &&
        !recipe_use_path(use, json_string_value(json_array_get(forms, 0)), NULL, path))
        return error_set(error, ONWARD_ERR_INPUT,
                         "%.300s: follow: expected a restart with one name", use->path);
    words_add(&plan, "@(%s", basename(use->words[use->program]));
    for (size_t i = 0; i < json_array_size(programs); i++)
        words_add(&plan, "|%s", json_string_value(json_array_get(programs, i)));
    words_add(&plan, ")%c%s%c%s%c%s%c", 0, path, 0, is_lammps ? LAMMPS_MAGIC : "", 0,
              is_lammps ? LAMMPS_SUMMARY : "", 0);
    int code = name_file(use, RECIPE_FOLLOWED_FILE, path, error);
    if (code == ONWARD_OK && unlink(path) != 0 && errno != ENOENT)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "removing %.500s", path);
    if (code == ONWARD_OK && (code = name_file(use, RECIPE_ARRIVAL_FILE, path, error)) == ONWARD_OK)
        code = file_replace_unsynced(path, "", 0, NULL, error);
    if (code == ONWARD_OK && (code = name_file(use, RECIPE_PLAN_FILE, path, error)) == ONWARD_OK)
        code = file_replace_unsynced(path, text, plan.used, NULL, error);
    return code;
}

/* Opening the folder makes NFS forget what it knew of the files that another host writes. */
static FILE *open_fresh(const struct recipe_use *use, const char *name, char path[PATH_MAX])
{
    DIR *folder = opendir(recipe_use_value(use, "folder"));
    if (folder)
        closedir(folder);
    errno = ENAMETOOLONG;
    return name_file(use, name, path, NULL) == ONWARD_OK ? fopen(path, "re") : NULL;
}

bool restart_note_is_followed(const struct recipe_use *use)
{
    char path[PATH_MAX];
    FILE *file = open_fresh(use, RECIPE_FOLLOWED_FILE, path);
    return file && fclose(file) == 0;
}

int restart_note_find(const struct recipe_use *use, struct restart_set *found, struct error *error)
{
    char path[PATH_MAX], bytes[2 * PATH_MAX];
    const char *texts[NOTE_TEXTS];
    *found = (struct restart_set){.number = 0};
    FILE *file = open_fresh(use, RECIPE_NOTE_FILE, path);
    if (!file)
        return errno == ENOENT ? ONWARD_OK
                               : error_set_errno(error, ONWARD_ERR_IO, errno, "%.500s", path);
    size_t size = fread(bytes, 1, sizeof bytes, file);
    fclose(file);
    if (!recipe_split_texts(bytes, size, texts, NOTE_TEXTS))
        return error_set(error, ONWARD_ERR_CORRUPT, "%.500s: expected the note of a restart", path);
    found->written_ns = found->number = atoll(texts[NOTE_NUMBER]);
    snprintf(found->path, sizeof found->path, "%.4000s", texts[NOTE_RESTART]);
    snprintf(found->label, sizeof found->label, "%.63s", texts[NOTE_LABEL]);
    lammps_start_find_step(found);
    return ONWARD_OK;
}
