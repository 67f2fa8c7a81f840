/* output_cut.c - see output_cut.h. */
#include "launch/recipe/output_cut.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clock.h"
#include "store/inputs/content.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

enum { HEADER_BYTES = 256 }; /* of a frame, within which its step stands */

json_t *output_cut_list(const struct recipe_use *use)
{
    const json_t *items = json_object_get(use->recipe, "outputs");
    json_t *outputs = json_object();
    for (size_t i = 0; i < json_array_size(items); i++) {
        json_t *item = json_array_get(items, i), *forms = json_object_get(item, "files");
        char path[PATH_MAX];
        struct pattern_match match;
        regex_t name;
        glob_t found;
        for (size_t k = 0; k < json_array_size(forms); k++) {
            recipe_use_glob(use, json_string_value(json_array_get(forms, k)), &found);
            for (size_t n = 0; n < found.gl_pathc; n++)
                json_object_set_nocheck(outputs, found.gl_pathv[n], item);
            globfree(&found);
        }
        if (!use->bare_input || !recipe_use_compile(use, json_object_get(item, "named_by"), &name))
            continue;
        for (size_t at = 0; pattern_next(&name, use->bare_input, at, &match);
             at = pattern_behind(&match))
            if (recipe_use_path(use, "{1}", &match, path))
                json_object_set_nocheck(outputs, path, item);
        regfree(&name);
    }
    return outputs;
}

static const char *key_of(const char *path, char key[PATH_MAX])
{
    snprintf(key, PATH_MAX, "%s", path);
    return run_file_mend_text(key);
}

json_t *output_cut_mark(const struct recipe_use *use)
{
    json_t *outputs = output_cut_list(use), *marks = json_object(), *item;
    const char *path;
    char key[PATH_MAX];
    struct stat status;
    bool is_whole = outputs != NULL;
    json_object_foreach(outputs, path, item)
    {
        if (stat(path, &status) == 0)
            is_whole &= !json_object_set_new(
                marks, key_of(path, key),
                json_pack("[I, I]", (json_int_t)status.st_size, content_time(&status)));
    }
    json_decref(outputs);
    if (!is_whole)
        json_decref(marks);
    return is_whole ? marks : NULL;
}

static bool read_step(const regex_t *frame, const char *line, size_t size, double *step)
{
    char header[HEADER_BYTES];
    regmatch_t groups[2];
    size = size < sizeof header ? size : sizeof header - 1;
    memcpy(header, line, size);
    header[size] = '\0';
    if (regexec(frame, header, 2, groups, 0) != 0 || groups[0].rm_so != 0 || groups[1].rm_so < 0)
        return false;
    *step = strtod(header + groups[1].rm_so, NULL);
    return true;
}

/* The search goes backward, since a trajectory may be huge. It ends where the steps stop falling,
 * because an earlier run may have written the beginning of the file. */
size_t output_cut_find(const regex_t *frame, const char *bytes, size_t size, double step)
{
    const char *last = memrchr(bytes, '\n', size);
    size_t whole = last ? (size_t)(last + 1 - bytes) : 0, kept = whole;
    double later = INFINITY, own;
    for (size_t at = whole; at > 0;) {
        const char *before = memrchr(bytes, '\n', at - 1);
        at = before ? (size_t)(before + 1 - bytes) : 0;
        if (!read_step(frame, bytes + at, whole - at, &own))
            continue;
        if (own <= step || own > later)
            return kept;
        later = own;
        kept = at;
    }
    return isinf(later) ? size : kept; /* A file without any frame has another format. */
}

static int cut_frames(const struct recipe_use *use, const json_t *item, const char *path,
                      off_t *size, struct error *error)
{
    const char *step = recipe_use_value(use, "step");
    regex_t frame;
    int fd;
    if (!step || *size == 0 || !recipe_use_compile(use, json_object_get(item, "frame"), &frame))
        return ONWARD_OK;
    int code = file_open(path, &fd, error);
    size_t mapped = (size_t)*size;
    char *bytes = code == ONWARD_OK ? mmap(NULL, mapped, PROT_READ, MAP_SHARED, fd, 0) : MAP_FAILED;
    if (bytes != MAP_FAILED) {
        *size = (off_t)output_cut_find(&frame, bytes, mapped, strtod(step, NULL));
        munmap(bytes, mapped);
    }
    if (code == ONWARD_OK) {
        if (bytes == MAP_FAILED)
            code = error_set_errno(error, ONWARD_ERR_IO, errno, "reading %.500s", path);
        close(fd);
    }
    regfree(&frame);
    return code;
}

int output_cut_keep(const char *path, int64_t size, const char *folder, struct pulse pulse,
                    struct error *error)
{
    char real[PATH_MAX], cut[PATH_MAX], copy[2 * PATH_MAX];
    int code = file_join(cut, sizeof cut, folder, "cut", error);
    if (code == ONWARD_OK)
        code = file_make_directories(cut, error);
    if (code != ONWARD_OK)
        return code;
    snprintf(copy, sizeof copy, "%s/%.200s.%.6f", cut,
             realpath(path, real) ? strrchr(real, '/') + 1 : "output", clock_since_1970_s());
    return kept_files_copy_end(path, size, copy, pulse, error);
}

int output_cut(const struct recipe_use *use, const json_t *marks, bool is_back, const char *folder,
               struct pulse pulse, struct error *error)
{
    json_t *outputs = output_cut_list(use), *item;
    const char *path;
    char key[PATH_MAX];
    struct stat status;
    int code = outputs ? ONWARD_OK : error_set(error, ONWARD_ERR_MEMORY, "no memory for outputs");
    json_object_foreach(outputs, path, item)
    {
        const json_t *mark = json_object_get(marks, key_of(path, key));
        if (code != ONWARD_OK || stat(path, &status) != 0 || !S_ISREG(status.st_mode) ||
            content_time(&status) == json_integer_value(json_array_get(mark, 1)))
            continue;
        off_t size = is_back ? json_integer_value(json_array_get(mark, 0)) : status.st_size;
        if (!is_back)
            code = cut_frames(use, item, path, &size, error);
        if (code == ONWARD_OK && size < status.st_size)
            code = output_cut_keep(path, size, folder, pulse, error);
        if (code == ONWARD_OK && size < status.st_size && truncate(path, size) != 0)
            code = error_set_errno(error, ONWARD_ERR_IO, errno, "cutting %.500s", path);
    }
    json_decref(outputs);
    return code;
}
