/* arrive.c - see arrive.h. */
#include "preload/files/arrive.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/grow.h"
#include "preload/files/alias.h"
#include "preload/files/children.h"
#include "preload/files/detach.h"
#include "preload/files/doubts.h"
#include "preload/files/family.h"
#include "preload/files/follow.h"
#include "preload/files/mappings.h"
#include "preload/files/scratch.h"
#include "preload/files/undo.h"
#include "preload/files/writers.h"
#include "preload/files/written.h"

/* A descriptor that the repeated setup has opened for writing. */
struct opened {
    int fd, flags;
    ino_t inode;
    off_t position;
    bool is_changed;
    FILE *stream;
    char *path;
};

static struct entries record;

void arrive_begin(struct entries *given)
{
    record = *given;
    *given = (struct entries){0};
}

static bool replace_descriptor(int from, int fd)
{
    return dup3(from, fd, fcntl(fd, F_GETFD) & FD_CLOEXEC ? O_CLOEXEC : 0) >= 0;
}

bool descriptor_reopen(int fd, const char *path, int more_flags, int64_t position)
{
    int flags = fcntl(fd, F_GETFL);
    int other = flags < 0 ? -1 : open(path, flags | more_flags | O_CLOEXEC, 0666);
    bool is_done =
        other >= 0 &&
        lseek(other, position < 0 ? 0 : position, position < 0 ? SEEK_END : SEEK_SET) >= 0 &&
        replace_descriptor(other, fd);
    if (other >= 0)
        close(other);
    return is_done;
}

static struct entry *find(enum entry_kind kind, const char *path)
{
    for (size_t i = 0; i < record.count; i++)
        if (record.at[i].head.kind == kind && !strcmp(record.at[i].path, path))
            return &record.at[i];
    return NULL;
}

/* The library's memory describes the file that the repeated setup has opened, and no other. That
 * file therefore takes the place of the real one. */
static bool adopt(int fd, const char *path)
{
    char place[PATH_MAX];
    struct table lost = {0};
    struct entry *position = find(ENTRY_POSITION, path);
    struct stat status;
    if (!path_of_descriptor(fd, place) || !path_below(place, files.scratch) ||
        fstat(fd, &status) != 0)
        return true;
    if (position && status.st_size < position->head.number)
        doubts_add(path, "was open in a library, and begins anew: the run directory has the "
                         "old file in files/*/cut");
    bool is_done = (!path_exists(path) || undo_file(path, &lost)) && lost.count == 0 &&
                   follow_create(path) && path_copy(place, path);
    table_clear(&lost);
    return is_done;
}

static bool move_descriptor(const struct opened *opened)
{
    const char *path = opened->path;
    struct entry *noted = find(ENTRY_POSITION, path);
    int64_t position = noted ? noted->head.number : opened->is_changed ? -1 : opened->position;
    if (writers_has_left(path))
        position = -1;
    if (find(ENTRY_OPAQUE, path)) {
        position = opened->position;
        if (!adopt(opened->fd, path))
            return false;
    }
    bool is_created = !path_exists(path) && path_make_parents(path) && follow_create(path);
    /* A shell and its command may share a position, and each moves on its own. */
    int flags =
        O_CREAT | (files.is_executed && (opened->flags & O_ACCMODE) == O_WRONLY ? O_APPEND : 0);
    if (!descriptor_reopen(opened->fd, path, flags, is_created ? 0 : position))
        return false;
    follow_opened(opened->fd, path, opened->is_changed || noted, is_created);
    struct stat status;
    if ((flags & ~opened->flags & O_APPEND) && fstat(opened->fd, &status) == 0)
        children_opened(opened->fd, path, status.st_ino, false);
    if (noted)
        noted->head.kind = 0; /* A second descriptor of the file takes the next position. */
    return true;
}

/* Duplicates share their position, and have to go on doing so. */
static bool move_all(const struct opened *list, size_t count, const char **failed)
{
    for (size_t i = 0; i < count; i++) {
        const struct opened *twin = list;
        while (twin->inode != list[i].inode || twin->flags != list[i].flags ||
               twin->position != list[i].position || strcmp(twin->path, list[i].path) != 0)
            twin++;
        *failed = list[i].path;
        if (twin == &list[i] ? !move_descriptor(twin) : !replace_descriptor(twin->fd, list[i].fd))
            return false;
        if (twin != &list[i])
            follow_opened(list[i].fd, list[i].path, list[i].is_changed, false);
        follow_set_stream(list[i].fd, list[i].stream);
    }
    return true;
}

/* Returns whether the descriptor has to move. */
static bool describe(int fd, struct opened *opened, char *path)
{
    struct stat status;
    const char *followed = follow_path(fd);
    bool is_scratch = path_of_descriptor(fd, path) && scratch_to_path(path);
    *opened = (struct opened){.fd = fd, .flags = fcntl(fd, F_GETFL), .is_changed = is_scratch};
    if ((!is_scratch && !(followed && path_join(path, followed, ""))) || fstat(fd, &status) != 0 ||
        !S_ISREG(status.st_mode) || status.st_nlink == 0 || (opened->flags & O_ACCMODE) == O_RDONLY)
        return false;
    opened->inode = status.st_ino;
    opened->position = lseek(fd, 0, SEEK_CUR);
    opened->stream = follow_stream(fd);
    alias_apply_all(path);
    return files_follow(path);
}

static int move_descriptors(void)
{
    char path[PATH_MAX];
    struct opened *list = NULL, opened;
    size_t count = 0;
    const char *failed = "/proc/self/fd";
    DIR *directory = opendir(failed);
    bool is_done = directory != NULL;
    for (struct dirent *entry; is_done && (entry = readdir(directory));) {
        if (*entry->d_name == '.' || !describe(atoi(entry->d_name), &opened, path))
            continue;
        struct opened *grown = grow_by_one(list, count, sizeof *grown);
        list = grown ? grown : list;
        if ((is_done = grown && (opened.path = strdup(path))))
            list[count++] = opened;
    }
    if (directory)
        closedir(directory);
    follow_forget_changes();
    int code = is_done && move_all(list, count, &failed)
                   ? ONWARD_OK
                   : error_set_errno(&files.error, ONWARD_ERR_IO, errno,
                                     "opening %.500s again after the restore", failed);
    while (count > 0)
        free(list[--count].path);
    free(list);
    return code;
}

static void move_mapping(struct mapping *mapping)
{
    if (!scratch_to_path(mapping->path))
        return;
    alias_apply_all(mapping->path);
    if (!mapping_move(mapping, mapping->path, true))
        doubts_add(mapping->path,
                   "is mapped into memory, and what the program writes there is lost");
}

static int move_directory(void)
{
    char path[PATH_MAX];
    if (!getcwd(path, sizeof path) || !scratch_to_path(path))
        return ONWARD_OK;
    alias_apply_all(path);
    if ((path_exists(path) || (path_make_parents(path) && mkdir(path, 0777) == 0) ||
         errno == EEXIST) &&
        chdir(path) == 0)
        return ONWARD_OK;
    return error_set_errno(&files.error, ONWARD_ERR_IO, errno,
                           "entering %.500s again after the restore", path);
}

static void check_lengths(void)
{
    struct stat status;
    for (const struct entry *entry = record.at; entry < record.at + record.count; entry++)
        if (entry->head.kind == ENTRY_LENGTH && entry_is_reachable(entry) &&
            (stat(entry->path, &status) != 0 || status.st_size < entry->head.number))
            doubts_add(entry->path, "has lost bytes in the repeated setup, which has run a program "
                                    "that onward cannot follow");
}

int arrive_now(void)
{
    if (record.count > 0 && files.progress->has_run_unfollowed)
        check_lengths();
    files.phase = FILES_FOLLOWING;
    alias_arrive();
    written_forget();
    follow_is_arriving = true;
    int code = move_descriptors();
    follow_is_arriving = false;
    mappings_visit(move_mapping);
    mappings_share_again();
    entries_free(&record);
    return code == ONWARD_OK ? move_directory() : code;
}

void arrive_catch_up(void)
{
    enum files_phase phase = files.progress->phase;
    int64_t step = files.progress->step;
    if (step != files.step)
        follow_forget_changes();
    files.step = step;
    if (files.phase == FILES_DETACHED)
        return;
    if (files_are_repeated() && phase < FILES_REPEATED_SETUP && arrive_now() != ONWARD_OK)
        fprintf(stderr, "onward: warning: %s\n", files.error.text);
    if (phase == FILES_DETACHED)
        detach_now();
    files.phase = phase;
    if (!scratch_catch_up())
        files_warn(files.own, "out of memory, so a command may see later files");
}
