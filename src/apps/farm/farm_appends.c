/* farm_appends.c - see farm_appends.h. */
#include "apps/farm/farm_appends.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "apps/farm/farm.h"
#include "base/append_list.h"
#include "base/clock.h"
#include "base/doubt.h"
#include "base/process/descendants.h"
#include "store/io/file.h"

enum {
    /* A result may be lost until the journal is on the disk, so its list outlives later commands.
     */
    KEPT_LISTS = 2 * RUNNER_MAX_ORDERS,
    MOST_FILES = 4096,
    MOST_UNWRITTEN = 8,
    HEAD_BYTES = 4096,
    MAGIC_BYTES = 4
};

/* What the list says of one file. */
struct listed_file {
    char *path;
    long long earlier_size, size; /* as the earlier attempts, and this one, first opened it */
    int earlier_count, count;     /* of those openings */
    bool is_opened;               /* by this attempt, in another way */
};

struct listed_files {
    struct listed_file *at;
    size_t count;
    bool has_read_state; /* This attempt has read a file that an earlier one may have written. */
};

static struct {
    char list_path[PATH_MAX];
    off_t earlier_bytes; /* of the list */
    bool is_repeat;      /* An earlier attempt has made the list, which a full disk leaves empty. */
    long long begin_ns;
    struct listed_file unwritten[MOST_UNWRITTEN]; /* with their sizes at the interruption */
    int unwritten_count;
} attempt;

/* ---- the list ---- */

static void name_list(char path[PATH_MAX], const char *run, uint32_t subtask)
{
    snprintf(path, PATH_MAX, "%s/" FARM_APPENDS "/%u", run, subtask + 1);
}

/* A repeat meets its files in the same order, so the first ones of the list are enough. */
static struct listed_file *find_file(struct listed_files *files, const char *path, bool adds)
{
    for (size_t i = files->count; i > 0; i--)
        if (!strcmp(files->at[i - 1].path, path))
            return &files->at[i - 1];
    struct listed_file *all = adds && files->count < MOST_FILES
                                  ? realloc(files->at, (files->count + 1) * sizeof *all)
                                  : NULL;
    if (!all)
        return NULL;
    files->at = all;
    all[files->count] = (struct listed_file){
        .path = strdup(path), .earlier_count = attempt.is_repeat && attempt.earlier_bytes == 0};
    return all[files->count].path ? &all[files->count++] : NULL;
}

static void take_entry(struct listed_files *files, const char *entry, bool is_earlier)
{
    long long size, time_ns;
    int at = 0;
    if (sscanf(entry + 1, "%lld %lld %n", &size, &time_ns, &at) != 2 ||
        (is_earlier && *entry == LISTED_OPENED))
        return;
    files->has_read_state |= *entry == LISTED_OPENED && time_ns < attempt.begin_ns;
    struct listed_file *file = find_file(files, entry + 1 + at, *entry == LISTED_APPENDED);
    if (file && *entry == LISTED_OPENED)
        file->is_opened = true;
    else if (file && *entry == LISTED_UNWRITTEN)
        file->earlier_count--;
    else if (file && (is_earlier ? file->earlier_count++ : file->count++) == 0)
        *(is_earlier ? &file->earlier_size : &file->size) = size;
}

static struct listed_files read_list(void)
{
    struct listed_files files = {.at = NULL};
    char *entry = NULL;
    size_t room = 0;
    FILE *list = fopen(attempt.list_path, "re");
    while (list && getdelim(&entry, &room, '\0', list) > 1)
        take_entry(&files, entry, ftello(list) <= attempt.earlier_bytes);
    if (list)
        fclose(list);
    free(entry);
    return files;
}

static void free_files(struct listed_files *files)
{
    for (size_t i = 0; i < files->count; i++)
        free(files->at[i].path);
    free(files->at);
}

void farm_appends_begin(const char *run, uint32_t subtask, struct texts *environment)
{
    struct stat status;
    long long since_ns = 0;
    name_list(attempt.list_path, run, subtask);
    attempt.begin_ns = (long long)(1e9 * clock_since_1970_s());
    attempt.earlier_bytes = 0;
    FILE *list = fopen(attempt.list_path, "re");
    attempt.is_repeat = list != NULL;
    if (list && fstat(fileno(list), &status) == 0 && fscanf(list, "%*c %*d %lld", &since_ns) == 1)
        attempt.earlier_bytes = status.st_size;
    if (list)
        fclose(list);
    texts_set(environment, APPEND_LIST_VARIABLE, "%lld:%s", since_ns, attempt.list_path);
}

/* ---- an attempt that has not written yet ---- */

/* Returns the offset of a descriptor that the process has for appending to the file, or -1. */
static long long find_offset(pid_t pid, const struct stat *file)
{
    char path[64 + NAME_MAX];
    struct stat status;
    long long offset = -1;
    snprintf(path, sizeof path, "/proc/%d/fd", (int)pid);
    DIR *folder = opendir(path);
    for (const struct dirent *fd; folder && offset < 0 && (fd = readdir(folder));) {
        unsigned flags;
        if (fstatat(dirfd(folder), fd->d_name, &status, 0) != 0 || status.st_ino != file->st_ino ||
            status.st_dev != file->st_dev)
            continue;
        snprintf(path, sizeof path, "/proc/%d/fdinfo/%s", (int)pid, fd->d_name);
        FILE *info = fopen(path, "re");
        if (!info || fscanf(info, "pos: %lld flags: %o", &offset, &flags) != 2 ||
            !(flags & O_APPEND))
            offset = -1;
        if (info)
            fclose(info);
    }
    if (folder)
        closedir(folder);
    return offset;
}

/* A write moves the offset behind its bytes. stdio begins at the file's end, and a shell at 0. */
void farm_appends_interrupt(void *settings)
{
    (void)settings;
    struct stat status;
    struct process *processes = NULL;
    struct listed_files files = read_list();
    int count = files.count > 0 ? processes_below(&processes) : 0;
    for (size_t i = 0; i < files.count && attempt.unwritten_count < MOST_UNWRITTEN; i++) {
        const struct listed_file *file = &files.at[i];
        long long offset = -1;
        if (file->count != 1 || stat(file->path, &status) != 0)
            continue;
        for (int k = 0; k < count && offset < 0; k++)
            offset = find_offset(processes[k].pid, &status);
        char *path = offset == 0 || offset == file->size ? strdup(file->path) : NULL;
        if (path)
            attempt.unwritten[attempt.unwritten_count++] =
                (struct listed_file){.path = path, .size = status.st_size};
    }
    free(processes);
    free_files(&files);
}

/* A command may write as it ends. */
static void list_unwritten(void)
{
    struct stat status;
    FILE *list = attempt.unwritten_count > 0 ? fopen(attempt.list_path, "ae") : NULL;
    for (; attempt.unwritten_count > 0; attempt.unwritten_count--) {
        struct listed_file *file = &attempt.unwritten[attempt.unwritten_count - 1];
        if (list && stat(file->path, &status) == 0 && status.st_size == file->size)
            fprintf(list, APPEND_LIST_FORMAT "%c", LISTED_UNWRITTEN, 0LL, 0LL, file->path, '\0');
        free(file->path);
    }
    if (list)
        fclose(list);
}

/* ---- a repeat ---- */

static int by_text(const void *left, const void *right)
{
    return strcmp(*(char *const *)left, *(char *const *)right);
}

/* Returns true if that cannot be found out. */
static bool has_line_twice(FILE *stream, const struct listed_file *file)
{
    struct texts earlier = {.at = NULL};
    char *line = NULL;
    size_t room = 0;
    bool is_twice = fseeko(stream, file->earlier_size, SEEK_SET) != 0;
    while (!is_twice && ftello(stream) < file->size && getline(&line, &room, stream) > 0)
        texts_add(&earlier, "%s", line);
    if (earlier.count > 0)
        qsort(earlier.at, earlier.count, sizeof *earlier.at, by_text);
    is_twice |= earlier.lacks_memory || fseeko(stream, file->size, SEEK_SET) != 0;
    while (!is_twice && earlier.count > 0 && getline(&line, &room, stream) > 0)
        is_twice =
            *line != '\n' && bsearch(&line, earlier.at, earlier.count, sizeof *earlier.at, by_text);
    texts_clear(&earlier);
    free(line);
    return is_twice;
}

/* The file may be gone, as after `mv part result'. A download goes on where it has stopped. */
static bool has_appended_twice(const struct listed_file *file, bool may_go_on)
{
    char head[HEAD_BYTES], again[MAGIC_BYTES];
    if (file->earlier_count <= 0 || file->count == 0 || file->size <= file->earlier_size)
        return false;
    FILE *stream = fopen(file->path, "re");
    if (!stream)
        return !may_go_on;
    ssize_t head_bytes = pread(fileno(stream), head, sizeof head, file->earlier_size);
    ssize_t again_bytes = pread(fileno(stream), again, sizeof again, file->size);
    bool is_twice = again_bytes <= 0 || head_bytes < again_bytes ? false
                    : memchr(head, '\0', (size_t)head_bytes)
                        ? !memcmp(head, again, (size_t)again_bytes)
                        : !may_go_on || has_line_twice(stream, file);
    fclose(stream);
    return is_twice;
}

static void add_doubt(const char *run, uint32_t subtask, const char *file)
{
    char path[PATH_MAX], text[PATH_MAX + 128];
    int length = snprintf(text, sizeof text,
                          "%s may have rows twice: subtask %u has appended to it before and after "
                          "an interruption\n",
                          file, subtask + 1);
    snprintf(path, sizeof path, "%s/" DOUBT_FOLDER, run);
    int code = file_make_directories(path, NULL);
    snprintf(path, sizeof path, "%s/" DOUBT_FOLDER "/subtask-%u", run, subtask + 1);
    if (code != ONWARD_OK || file_replace(path, text, (size_t)length, NULL) != ONWARD_OK)
        _exit(1); /* The result must not count without its doubt, so the worker is lost. */
}

void farm_appends_end(void *context, const struct runner_result *result, bool was_interrupted)
{
    static uint32_t finished[KEPT_LISTS]; /* subtasks, from 1 */
    static size_t oldest;
    const struct farm_settings *settings = context;
    char path[PATH_MAX];
    struct listed_files files = attempt.is_repeat ? read_list() : (struct listed_files){.at = NULL};
    for (const struct listed_file *file = files.at; file && file < files.at + files.count; file++)
        if (has_appended_twice(file, files.has_read_state || file->is_opened)) {
            add_doubt(settings->run, result->name.id, file->path);
            break;
        }
    free_files(&files);
    list_unwritten();
    if (was_interrupted || result->ended)
        return;
    if (result->exit_status != 0 || result->signal != 0 || result->timed_out) {
        if (settings->retries > 0) /* The user has asked for the next attempt. */
            unlink(attempt.list_path);
        return;
    }
    if (finished[oldest]) {
        name_list(path, settings->run, finished[oldest] - 1);
        unlink(path);
    }
    finished[oldest] = result->name.id + 1;
    oldest = (oldest + 1) % KEPT_LISTS;
}
