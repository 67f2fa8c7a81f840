/* first_versions.c - see first_versions.h. */
#include "launch/programs/first_versions.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/rank/rank_setup.h"
#include "launch/programs/library_use.h"
#include "store/inputs/content.h"
#include "store/io/file.h"

enum { MOST_COPIED_BYTES = 128 << 20, MOST_HELD_FILES = 64, PIECE_BYTES = 1 << 16 };

struct version {
    struct version *next;
    const json_t *entry; /* of the inputs */
    char *word, *path;   /* `word` stands in the command, or is the name of a library */
    char *copy;          /* where the first version has been put, or NULL */
    struct stat status;
    int fd;                       /* has the first version of a program or library; or -1 */
    const struct version *loader; /* the program of a library; NULL for other files */
    bool is_in_memory, is_told;
};

struct first_versions {
    struct version *list;
    int64_t copied_bytes;
    int held_count;
    const struct version *program; /* whose libraries are being added */
    const char **words;
};

static int copy_bytes(int from, int to, const struct version *version, struct error *error)
{
    char piece[PIECE_BYTES];
    uint64_t size = (uint64_t)version->status.st_size;
    int code = ONWARD_OK;
    for (uint64_t at = 0; code == ONWARD_OK && at < size; at += sizeof piece) {
        size_t bytes = size - at < sizeof piece ? size - at : sizeof piece;
        code = file_read_at(from, piece, bytes, at, version->path, error);
        if (code == ONWARD_OK)
            code = file_write_at(to, piece, bytes, at, "its first version", error);
    }
    return code;
}

/* A linker replaces its output, so a descriptor keeps that. cp overwrites it in place. */
static void hold(struct first_versions *versions, struct version *version)
{
    if (versions->held_count++ >= MOST_HELD_FILES ||
        file_open(version->path, &version->fd, NULL) != ONWARD_OK) {
        version->fd = -1;
        return;
    }
    if (version->status.st_size > MOST_COPIED_BYTES - versions->copied_bytes)
        return;
    int memory = memfd_create("first version", MFD_CLOEXEC);
    version->is_in_memory =
        memory >= 0 && copy_bytes(version->fd, memory, version, NULL) == ONWARD_OK;
    if (memory >= 0)
        close(version->is_in_memory ? version->fd : memory);
    version->fd = version->is_in_memory ? memory : version->fd;
    versions->copied_bytes += version->status.st_size;
}

static void release(struct version *version)
{
    if (version->fd >= 0)
        close(version->fd);
    free(version->word);
    free(version->path);
    free(version->copy);
    free(version);
}

/* Returns NULL for a file that is known already, or that has nothing to read. */
static struct version *add(struct first_versions *versions, const char *word, const char *path)
{
    struct version **end = &versions->list, *version;
    for (; *end; end = &(*end)->next)
        if (!strcmp((*end)->path, path))
            return NULL;
    if (!(version = calloc(1, sizeof *version)))
        return NULL;
    *version = (struct version){.word = strdup(word), .path = strdup(path), .fd = -1};
    if (version->word && version->path && stat(path, &version->status) == 0 &&
        S_ISREG(version->status.st_mode) && version->status.st_size > 0)
        return *end = version;
    release(version);
    return NULL;
}

static void add_library(void *context, const char *name, const char *path)
{
    struct first_versions *versions = context;
    struct version *version = add(versions, name, path);
    if (!version)
        return;
    version->loader = versions->program;
    if (library_is_users(path))
        hold(versions, version);
}

/* An interpreter finds its own files by its path, so only a program with MPI may move. */
static void add_input(void *context, const char *word, const char *path, const json_t *entry)
{
    struct first_versions *versions = context;
    struct version *version = add(versions, word, path);
    if (!version)
        return;
    version->entry = entry;
    if (!library_of_mpi_is_used(path))
        return;
    hold(versions, version);
    versions->program = version;
    library_visit(path, NULL, add_library, versions);
}

struct first_versions *first_versions_create(const struct inputs *inputs)
{
    struct first_versions *versions = calloc(1, sizeof *versions);
    unsetenv(FIRST_LIBRARIES_VARIABLE); /* An enclosing task may have set it. */
    if (versions)
        inputs_visit_files(inputs, add_input, versions);
    return versions;
}

void first_versions_destroy(struct first_versions *versions)
{
    if (!versions)
        return;
    for (struct version *next; versions->list; versions->list = next) {
        next = versions->list->next;
        release(versions->list);
    }
    free(versions->words);
    free(versions);
}

static bool is_as_first(const struct version *version, const struct stat *status)
{
    return status->st_size == version->status.st_size &&
           content_time(status) == content_time(&version->status);
}

/* A file that is gone matters only if onward can stand in for it. Otherwise the program says so. */
static bool has_changed(const struct version *version)
{
    struct stat status;
    if (stat(version->path, &status) != 0)
        return version->fd >= 0;
    if (is_as_first(version, &status))
        return false;
    if (!version->entry || !content_is_known(version->entry) ||
        status.st_size != version->status.st_size)
        return true;
    json_t *now = json_object();
    content_describe(now, version->path, MOST_COPIED_BYTES);
    bool is_same = content_is_known(now) && content_compare(version->entry, now) == CONTENT_SAME;
    json_decref(now);
    return !is_same;
}

static const char *base_name(const char *path)
{
    return strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
}

static int write_copy(struct version *version, const char *directory, struct error *error)
{
    char path[PATH_MAX], temporary[PATH_MAX];
    struct stat status;
    int fd, code = file_join(path, sizeof path, directory, base_name(version->word), error);
    if (!version->is_in_memory &&
        (fstat(version->fd, &status) != 0 || !is_as_first(version, &status)))
        return error_set(error, ONWARD_ERR_IO, "the first version was overwritten");
    if (code == ONWARD_OK)
        code = file_make_directories(directory, error);
    if (code == ONWARD_OK)
        code = file_temporary(path, temporary, sizeof temporary, &fd, error);
    if (code != ONWARD_OK)
        return code;
    code = copy_bytes(version->fd, fd, version, error);
    if (code == ONWARD_OK && (fchmod(fd, 0700) != 0 || access(temporary, X_OK) != 0))
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s cannot be executed", path);
    code = file_finish(code, fd, temporary, path, NULL, error);
    if (code == ONWARD_OK && !(version->copy = strdup(path)))
        code = error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", path);
    return code;
}

/* A program that has moved no longer finds the libraries that lie beside it. */
static int link_libraries(const struct first_versions *versions, const char *directory,
                          struct error *error)
{
    char link[PATH_MAX], target[PATH_MAX];
    int code = file_make_directories(directory, error);
    for (const struct version *each = versions->list; each && code == ONWARD_OK;
         each = each->next) {
        if (!each->loader || each->copy || library_is_of_the_system(each->path) ||
            !realpath(each->path, target))
            continue;
        code = file_join(link, sizeof link, directory, base_name(each->word), error);
        if (code == ONWARD_OK &&
            ((unlink(link) != 0 && errno != ENOENT) || symlink(target, link) != 0))
            code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s", link);
    }
    if (code == ONWARD_OK && setenv(FIRST_LIBRARIES_VARIABLE, directory, 1) != 0)
        code = error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", directory);
    return code;
}

static void find_copy(void *wanted, const char *name, const char *path)
{
    const char **copy = wanted;
    (void)name;
    if (*copy && !strcmp(*copy, path))
        *copy = NULL;
}

/* Each program has its own directory, since two may have the same name. */
static int keep(struct first_versions *versions, struct version *version, int index,
                const char *run, struct error *error)
{
    char libraries[PATH_MAX], programs[PATH_MAX], name[64];
    snprintf(name, sizeof name, "first-versions/%d", index);
    int code = file_join(programs, sizeof programs, run, name, error);
    if (code == ONWARD_OK)
        code = file_join(libraries, sizeof libraries, run, "first-versions/lib", error);
    if (code == ONWARD_OK)
        code = link_libraries(versions, libraries, error);
    if (code == ONWARD_OK)
        code = write_copy(version, version->loader ? libraries : programs, error);
    if (code != ONWARD_OK || !version->loader)
        return code;
    const char *missing = version->copy;
    library_visit(version->loader->copy ? version->loader->copy : version->loader->path, libraries,
                  find_copy, &missing);
    return missing ? error_set(error, ONWARD_ERR_INPUT, "the program names its path, or an RPATH")
                   : ONWARD_OK;
}

void first_versions_look(struct first_versions *versions, const char *run,
                         struct first_versions_listener listener)
{
    char text[ERROR_TEXT_BYTES + 512];
    int index = 0;
    for (struct version *each = versions ? versions->list : NULL; each;
         each = each->next, index++) {
        struct error error = {.text = ""};
        if (each->is_told || !has_changed(each))
            continue;
        each->is_told = true;
        bool is_kept = each->fd >= 0 && keep(versions, each, index, run, &error) == ONWARD_OK;
        snprintf(text, sizeof text, "%.300s has changed since the task began: %s%s", each->path,
                 is_kept         ? "a restart runs its first version"
                 : each->fd >= 0 ? "a restart runs the new version, because "
                                 : "either it is an output, or it was edited",
                 error.text);
        listener.warn(listener.context, text);
    }
}

const char *first_versions_find(const struct first_versions *versions, const char *word)
{
    for (const struct version *each = versions ? versions->list : NULL; each; each = each->next)
        if (each->copy && !each->loader && !strcmp(each->word, word))
            return each->copy;
    return word;
}

const char *const *first_versions_apply(struct first_versions *versions, const char *const *words,
                                        uint32_t count)
{
    const char **result = versions ? realloc(versions->words, (count + 1) * sizeof *result) : NULL;
    if (!result)
        return words;
    versions->words = result;
    result[count] = NULL;
    for (uint32_t i = 0; i < count; i++)
        result[i] = first_versions_find(versions, words[i]);
    return result;
}
