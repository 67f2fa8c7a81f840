/* kept_files.c - see kept_files.h. */
#include "launch/recipe/kept_files.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/write_all.h"
#include "host/keeper/channel.h"
#include "store/inputs/content.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

enum { PIECES_FOR_PULSE = 32 };
static const char list_name[] = "list.json";

/* Returns the paths of the regular files below the first `form_count` patterns, as keys with their
 * times. NULL: a folder cannot be read, or memory has run out. */
static json_t *list_files(const struct recipe_use *use, size_t form_count)
{
    const json_t *forms = json_object_get(json_object_get(use->recipe, "restart"), "files");
    json_t *files = json_object();
    bool is_whole = true;
    for (size_t i = 0; i < json_array_size(forms) && i < form_count; i++) {
        glob_t found;
        recipe_use_glob(use, json_string_value(json_array_get(forms, i)), &found);
        FTS *tree =
            found.gl_pathc ? fts_open(found.gl_pathv, FTS_LOGICAL | FTS_NOCHDIR, NULL) : NULL;
        is_whole &= tree || found.gl_pathc == 0;
        for (const FTSENT *file; tree && (file = fts_read(tree));)
            if (file->fts_info == FTS_F)
                is_whole &= !json_object_set_new_nocheck(
                    files, file->fts_path, json_integer(content_time(file->fts_statp)));
            else
                is_whole &= file->fts_info != FTS_DNR && file->fts_info != FTS_ERR;
        if (tree)
            fts_close(tree);
        globfree(&found);
    }
    if (!is_whole)
        json_decref(files);
    return is_whole ? files : NULL;
}

int64_t kept_files_newest_ns(const struct recipe_use *use, char path[PATH_MAX])
{
    json_t *files = list_files(use, 1), *time;
    const char *name;
    int64_t newest_ns = 0;
    *path = '\0';
    json_object_foreach(files, name, time)
    {
        if (json_integer_value(time) > newest_ns && snprintf(path, PATH_MAX, "%s", name) > 0)
            newest_ns = json_integer_value(time);
    }
    json_decref(files);
    return newest_ns;
}

bool kept_files_pour(int from, int to, struct pulse pulse)
{
    static char piece[1 << 20];
    ssize_t count;
    for (int number = 0; (count = read(from, piece, sizeof piece)) > 0; number++) {
        if (!write_all(to, piece, (size_t)count))
            return false;
        if (!pulse.beat || number % PIECES_FOR_PULSE != 0)
            continue;
        if (number > 0 && fdatasync(to) != 0) /* One sync at the end could take minutes. */
            return false;
        pulse.beat(pulse.context);
    }
    return count == 0;
}

int kept_files_copy_end(const char *from, int64_t offset, const char *to, struct pulse pulse,
                        struct error *error)
{
    struct stat status;
    int in = open(from, O_RDONLY | O_CLOEXEC), out = -1;
    if (in >= 0 && fstat(in, &status) == 0 && lseek(in, offset, SEEK_SET) == offset)
        out = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, status.st_mode & 0777);
    bool is_done = out >= 0 && kept_files_pour(in, out, pulse) && fsync(out) == 0 &&
                   futimens(out, (struct timespec[]){status.st_atim, status.st_mtim}) == 0;
    int code = is_done ? ONWARD_OK
                       : error_set_errno(error, ONWARD_ERR_IO, errno, "copying %.300s to %.300s",
                                         from, to);
    if (in >= 0)
        close(in);
    if (out >= 0)
        close(out);
    return code;
}

int kept_files_copy(const char *from, const char *to, struct pulse pulse, struct error *error)
{
    return kept_files_copy_end(from, 0, to, pulse, error);
}

int kept_files_shed_lock(const char *path, struct pulse pulse, struct error *error)
{
    char real[PATH_MAX], copy[PATH_MAX + 16];
    struct flock lock = {.l_type = F_WRLCK};
    int fd = realpath(path, real) ? open(real, O_RDWR | O_CLOEXEC) : -1;
    bool is_locked = fd >= 0 && fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    if (fd >= 0)
        close(fd);
    if (!is_locked)
        return ONWARD_OK;
    snprintf(copy, sizeof copy, "%s.unlocked", real);
    int code = kept_files_copy(real, copy, pulse, error);
    if (code == ONWARD_OK && rename(copy, real) != 0)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "replacing the locked %.500s", real);
    return code;
}

void kept_files_forget(const char *folder)
{
    char kept[PATH_MAX];
    if (file_join(kept, sizeof kept, folder, "kept", NULL) == ONWARD_OK)
        file_remove_tree(kept);
}

static int lack_list(const struct recipe_use *use, struct error *error)
{
    return error_set(error, ONWARD_ERR_IO, "%.500s: restart: expected files that can be listed",
                     use->path);
}

int kept_files_take(const struct recipe_use *use, const char *folder, struct pulse pulse,
                    struct error *error)
{
    char kept[PATH_MAX], path[PATH_MAX + 32];
    json_t *files = list_files(use, SIZE_MAX), *list = json_array(), *time;
    const char *name;
    int code = files ? file_join(kept, sizeof kept, folder, "kept", error) : lack_list(use, error);
    kept_files_forget(folder);
    if (code == ONWARD_OK)
        code = file_make_directories(kept, error);
    json_object_foreach(files, name, time)
    {
        snprintf(path, sizeof path, "%s/%zu", kept, json_array_size(list));
        if (code == ONWARD_OK)
            code = kept_files_copy(name, path, pulse, error);
        if (json_array_append_new(list, channel_encode(name, strlen(name))) != 0)
            code = lack_list(use, error);
    }
    if (code == ONWARD_OK)
        code = run_file_save(kept, list_name, json_incref(list), error);
    json_decref(list);
    json_decref(files);
    return code;
}

static int put_back(const char *copy_path, const char *path, struct pulse pulse,
                    struct error *error)
{
    char parent[PATH_MAX];
    struct stat kept, now;
    if (stat(copy_path, &kept) == 0 && stat(path, &now) == 0 && kept.st_size == now.st_size &&
        content_time(&kept) == content_time(&now))
        return ONWARD_OK;
    int code = file_parent(parent, sizeof parent, path, error);
    if (code == ONWARD_OK)
        code = file_make_user_directories(parent, error);
    return code == ONWARD_OK ? kept_files_copy(copy_path, path, pulse, error) : code;
}

int kept_files_put_back(const struct recipe_use *use, const char *folder, struct pulse pulse,
                        struct error *error)
{
    char kept[PATH_MAX], path[PATH_MAX + 32];
    json_t *files = list_files(use, SIZE_MAX), *time;
    const char *name;
    int code = files ? file_join(kept, sizeof kept, folder, "kept", error) : lack_list(use, error);
    json_t *list = code == ONWARD_OK ? run_file_load(kept, list_name) : NULL;
    if (code == ONWARD_OK && !json_is_array(list))
        code = error_set(error, ONWARD_ERR_CORRUPT, "%.500s: expected a copy of the restart", kept);
    for (size_t i = 0; code == ONWARD_OK && i < json_array_size(list); i++) {
        char *own = channel_decode(json_array_get(list, i), NULL);
        snprintf(path, sizeof path, "%s/%zu", kept, i);
        code = own ? put_back(path, own, pulse, error) : lack_list(use, error);
        json_object_del(files, own);
        free(own);
    }
    json_object_foreach(files, name, time)
    {
        if (code == ONWARD_OK && unlink(name) != 0 && errno != ENOENT)
            code = error_set_errno(error, ONWARD_ERR_IO, errno, "removing %.500s", name);
    }
    json_decref(list);
    json_decref(files);
    return code;
}
