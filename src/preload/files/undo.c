/* undo.c - see undo.h. */
#include "preload/files/undo.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "preload/files/kept.h"

static const char not_kept[] = "its earlier bytes were too many to keep";

bool is_database(int fd)
{
    static const char magic[] = "SQLite format 3";
    char head[sizeof magic];
    return pread(fd, head, sizeof head, 0) == sizeof head && !memcmp(head, magic, sizeof head);
}

bool is_database_at(const char *path)
{
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    bool is_one = fd >= 0 && is_database(fd);
    if (fd >= 0)
        close(fd);
    return is_one;
}

static bool name_cut(char *blob, const char *path)
{
    static unsigned long serial;
    do /* The launcher adds to the folder of a failed restore. */
        if (!path_format(blob, "%s/cut/%.200s.%d.%lu", files.own, path_name(path), files.rank,
                         ++serial))
            return false;
    while (path_exists(blob));
    return path_make_parents(blob);
}

/* A user's file that resists is a warning, and no reason to end the task. */
static bool give_up(const char *path, const char *reason, struct table *lost)
{
    return table_add_text(lost, path, reason);
}

static bool move(const char *from, const char *to, const char *user_path, struct table *lost)
{
    struct stat status;
    bool is_directory = lstat(from, &status) == 0 && S_ISDIR(status.st_mode);
    if (!journal_add(ENTRY_MOVE, from, to, is_directory ? MOVES_DIRECTORY : 0))
        return false;
    if (path_make_parents(to) && path_move(from, to))
        return true;
    return errno != ENOSPC && errno != EDQUOT && give_up(user_path, strerror(errno), lost);
}

bool undo_file(const char *path, struct table *lost)
{
    char blob[PATH_MAX];
    return name_cut(blob, path) && move(path, blob, path, lost);
}

bool undo_save(int fd, const char *path, int64_t offset, int64_t length)
{
    char blob[PATH_MAX];
    return length <= 0 || (name_cut(blob, path) && kept_copy(fd, offset, length, blob) &&
                           journal_add(ENTRY_PATCH, path, blob, offset));
}

bool undo_growth(const char *path, int64_t length, struct table *lost)
{
    struct stat status;
    if (lstat(path, &status) != 0 || !S_ISREG(status.st_mode) || status.st_size <= length)
        return true;
    int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return give_up(path, strerror(errno), lost);
    bool is_done =
        is_database(fd) || (undo_save(fd, path, length, status.st_size - length) &&
                            (ftruncate(fd, length) == 0 || give_up(path, strerror(errno), lost)));
    close(fd);
    return is_done;
}

static bool has_bytes(int fd, int64_t offset, int blob)
{
    char here[1 << 14], there[sizeof here];
    for (int64_t at = 0;;) {
        ssize_t count = pread(blob, there, sizeof there, at);
        if (count <= 0 || pread(fd, here, (size_t)count, offset + at) != count ||
            memcmp(here, there, (size_t)count) != 0)
            return count == 0;
        at += count;
    }
}

/* A mapped file is kept on suspicion, and must not get a new time if it is only an input. */
static bool patch(int fd, int blob, const struct entry *entry, struct table *lost)
{
    struct stat now, saved;
    int64_t offset = entry->head.number;
    if (fstat(fd, &now) != 0 || fstat(blob, &saved) != 0)
        return give_up(entry->path, strerror(errno), lost);
    int64_t end = offset + saved.st_size;
    bool is_same = files.is_script && has_bytes(fd, offset, blob);
    if (!is_same &&
        (!journal_add(ENTRY_LENGTH, entry->path, "", now.st_size) ||
         !undo_save(fd, entry->path, offset, (end < now.st_size ? end : now.st_size) - offset)))
        return false;
    if (!is_same && !copy_range(blob, 0, fd, offset, saved.st_size))
        return give_up(entry->path, strerror(errno), lost);
    if (entry->head.kind == ENTRY_WHOLE)
        table_remove(lost, table_find(lost, entry->path));
    return true;
}

static bool undo_patch(const struct entry *entry, struct table *lost)
{
    int blob = open(entry->other, O_RDONLY | O_CLOEXEC);
    if (blob < 0)
        return give_up(entry->path, errno == ENOENT ? not_kept : strerror(errno), lost);
    bool is_made = entry->head.kind == ENTRY_WHOLE && !path_exists(entry->path) &&
                   journal_add(ENTRY_CREATE, entry->path, "", 0);
    int fd = open(entry->path, O_RDWR | O_CLOEXEC | (is_made ? O_CREAT : 0), 0666);
    bool is_done = fd < 0 ? give_up(entry->path, strerror(errno), lost)
                          : is_database(fd) || patch(fd, blob, entry, lost);
    if (fd >= 0)
        close(fd);
    close(blob);
    return is_done;
}

/* A directory stays if it holds files that are not followed, and a file if others have appended. */
static bool undo_create(const char *path, bool is_appended, struct table *lost)
{
    struct stat status;
    bool exists = lstat(path, &status) == 0;
    if (exists && is_appended && status.st_size > 0)
        return true;
    table_rename(lost, path, NULL);
    if (!exists || is_database_at(path))
        return true;
    if (!S_ISDIR(status.st_mode))
        return undo_file(path, lost);
    if (!journal_add(ENTRY_RMDIR, path, "", status.st_mode & 07777))
        return false;
    if (rmdir(path) != 0)
        journal_retract();
    return true;
}

static bool undo_rmdir(const struct entry *entry, struct table *lost)
{
    if (path_exists(entry->path))
        return true;
    return journal_add(ENTRY_CREATE, entry->path, "", 0) &&
           (mkdir(entry->path, (mode_t)entry->head.number) == 0 ||
            give_up(entry->path, strerror(errno), lost));
}

static bool undo_move(const struct entry *entry, struct table *lost)
{
    if (path_exists(entry->path))
        return true;
    table_rename(lost, entry->path, NULL);
    table_rename(lost, entry->other, entry->path);
    if (!path_exists(entry->other))
        return give_up(entry->path, not_kept, lost);
    bool is_done = move(entry->other, entry->path, entry->path, lost);
    path_date_directory(entry->path);
    return is_done;
}

bool undo_entry(const struct entry *entry, struct table *lost)
{
    switch (entry->head.kind) {
    case ENTRY_CREATE:
        return undo_create(entry->path, entry->head.number == 1, lost);
    case ENTRY_LENGTH:
        return *entry->other || undo_growth(entry->path, entry->head.number, lost);
    case ENTRY_PATCH:
    case ENTRY_WHOLE:
        return undo_patch(entry, lost);
    case ENTRY_MOVE:
        return undo_move(entry, lost);
    case ENTRY_RMDIR:
        return undo_rmdir(entry, lost);
    default:
        return true;
    }
}
