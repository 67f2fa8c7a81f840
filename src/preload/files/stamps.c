/* stamps.c - see stamps.h. A stamp has the size, a checksum, the inode and the time. */
#include "preload/files/stamps.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "preload/files/doubts.h"
#include "preload/files/first_versions.h"
#include "preload/files/locks.h"
#include "preload/files/mirror.h"
#include "preload/files/table.h"

enum {
    SUMMED_BYTES = 256 << 10, /* A larger file is sampled. */
    END_BYTES = 256,
    LOOKS = 1024,
    MOST_HOLDS = 64 /* A file that is opened more often between two notes stays held. */
};

struct hold {
    pid_t holder; /* or 0 */
    int count;    /* since the note */
    bool builds_on_it, has_read;
    int64_t found_size;
    char left[STAMP_BYTES];
};

static struct table holds;
/* The hashes of the names that the program has lately opened to read, and of those it has asked
 * for. A name is all that can be had without a system call. */
static _Atomic uint64_t opened[LOOKS], asked_for[LOOKS];

static void take_regular(const char *path, const struct stat *status, char stamp[STAMP_BYTES])
{
    uint64_t sums[2];
    if (first_versions_sum(path, status->st_size, SUMMED_BYTES, NULL, sums))
        snprintf(stamp, STAMP_BYTES, "%" PRIx64 ":%" PRIx64 " %" PRIx64 " %" PRIx64,
                 (uint64_t)status->st_size, sums[0], (uint64_t)status->st_ino,
                 (uint64_t)time_ns(status->st_mtim));
}

void stamp_take(const char *path, char stamp[STAMP_BYTES])
{
    char target[PATH_MAX];
    struct stat status;
    *stamp = '\0';
    if (lstat(path, &status) != 0)
        strcpy(stamp, errno == ENOENT || errno == ENOTDIR ? STAMP_MISSING : "");
    else if (S_ISREG(status.st_mode))
        take_regular(path, &status, stamp);
    else if (S_ISLNK(status.st_mode) && path_read_link(path, target))
        snprintf(stamp, STAMP_BYTES, "link:%" PRIx64, table_hash(target));
}

int stamp_content_length(const char *stamp)
{
    return (int)strcspn(stamp, " ");
}

int64_t stamp_size(const char *stamp)
{
    return strtoll(stamp, NULL, 16);
}

/* Samples may miss a change in place, so the time of a large file counts too. */
bool stamp_differs(const char *before, const char *now)
{
    uint64_t size, inodes[2], times_ns[2];
    int length = stamp_content_length(before);
    if (length != stamp_content_length(now) || memcmp(before, now, (size_t)length) != 0)
        return true;
    return sscanf(before, "%" SCNx64, &size) == 1 && size > SUMMED_BYTES &&
           sscanf(before + length, "%" SCNx64 "%" SCNx64, &inodes[0], &times_ns[0]) == 2 &&
           sscanf(now + length, "%" SCNx64 "%" SCNx64, &inodes[1], &times_ns[1]) == 2 &&
           inodes[0] == inodes[1] && times_ns[0] < times_ns[1];
}

bool stamp_has_time_of(const char *stamp, const char *path)
{
    struct stat status;
    uint64_t size, inode, modified_ns;
    return sscanf(stamp, "%" SCNx64 ":%*s %" SCNx64 "%" SCNx64, &size, &inode, &modified_ns) == 3 &&
           lstat(path, &status) == 0 && (uint64_t)status.st_size == size &&
           status.st_ino == inode && (uint64_t)time_ns(status.st_mtim) == modified_ns;
}

void stamp_take_end(const char *path, int64_t end, char stamp[STAMP_BYTES])
{
    char bytes[END_BYTES];
    ssize_t count = end < END_BYTES ? end : END_BYTES;
    int fd = path_open_unnoticed(path);
    ssize_t got = fd >= 0 ? pread(fd, bytes, (size_t)count, end - count) : -1;
    path_close_unnoticed(fd);
    *stamp = '\0';
    if (got >= 0)
        snprintf(stamp, STAMP_BYTES, "%zx:%" PRIx64, (size_t)got,
                 table_hash_bytes(bytes, (size_t)got));
}

void stamps_look(const char *path, bool opens)
{
    const char *slash = strrchr(path, '/');
    uint64_t hash = table_hash(slash ? slash + 1 : path);
    atomic_store_explicit(&(opens ? opened : asked_for)[hash % LOOKS], hash, memory_order_relaxed);
}

/* A look counts for one change. A setup that loads last.pt does not make that file a table. */
static bool take_look(_Atomic uint64_t *looks, const char *path)
{
    uint64_t hash = table_hash(path_name(path));
    return atomic_compare_exchange_strong(&looks[hash % LOOKS], &hash, 0);
}

bool stamps_is_held(const char *path)
{
    const struct row *row = table_find(&holds, path);
    return row && row->value && ((const struct hold *)row->value)->holder == files.pid;
}

bool stamps_is_renewed(const char *path)
{
    return stamps_is_held(path) &&
           !((const struct hold *)table_find(&holds, path)->value)->builds_on_it;
}

bool stamps_has_left_table(const char *path)
{
    const struct row *row = table_find(&holds, path);
    const struct hold *hold = row ? row->value : NULL;
    return hold && hold->holder == 0 && hold->has_read;
}

bool stamps_has_removed(const char *path)
{
    const struct row *row = table_find(&holds, path);
    const struct hold *hold = row ? row->value : NULL;
    return hold && hold->holder == 0 && hold->count > 0 && !strcmp(hold->left, STAMP_MISSING);
}

bool stamps_hold(const char *path, bool builds_on_it, bool is_created)
{
    char found[STAMP_BYTES] = "";
    struct hold *hold = table_make(&holds, path, sizeof *hold);
    if (!hold || hold->holder == files.pid)
        return false;
    hold->holder = files.pid;
    bool has_opened = take_look(opened, path), has_asked = take_look(asked_for, path);
    hold->has_read = has_opened || (has_asked && is_created);
    hold->builds_on_it = builds_on_it || hold->has_read;
    if (hold->has_read)
        locks_add_to_journal();
    int64_t begun_ns = journal_next_time_ns();
    if (!is_created)
        stamp_take(path, found);
    hold->found_size = stamp_size(found);
    /* No other entry may tell of this change, and the host may be lost before it ends. */
    if (journal_add_stamp(ENTRY_FOUND, path, found, 0, begun_ns) && hold->count > 0 &&
        files.is_run_on_network && !files.is_executed)
        journal_sync_amendable();
    hold->count++;
    return !is_created && stamp_differs(hold->left, found);
}

static void leave(const char *path, struct hold *hold, int fd)
{
    char link[32];
    struct stat status, named;
    int64_t ended_ns = journal_next_time_ns();
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    *hold->left = '\0';
    if (fd >= 0 && fstat(fd, &status) == 0 &&
        (lstat(path, &named) != 0 || named.st_ino != status.st_ino))
        take_regular(link, &status, hold->left); /* Somebody has replaced the open file. */
    else
        stamp_take(path, hold->left);
    hold->holder = 0;
    if (hold->builds_on_it)
        doubts_check_row(path, stamp_size(hold->left) - hold->found_size);
    if (hold->has_read)
        mirror_add(path, OUTPUT_TABLE);
    journal_add_stamp(ENTRY_LEFT, path, hold->left, hold->builds_on_it, ended_ns);
}

void stamps_leave(const char *path, int fd)
{
    struct hold *hold = stamps_is_held(path) ? table_find(&holds, path)->value : NULL;
    if (hold && (hold->count < MOST_HOLDS || hold->has_read))
        leave(path, hold, fd);
}

void stamps_leave_all(bool (*stays)(const char *path))
{
    for (struct row *row = table_next(&holds, NULL), *next; row; row = next) {
        struct hold *hold = row->value;
        next = table_next(&holds, row);
        if (hold && hold->holder == files.pid && !(stays && stays(row->path)))
            leave(row->path, hold, -1);
        if (!hold || (hold->holder != files.pid && hold->count == 0))
            table_remove(&holds, row);
        else
            hold->count = 0;
    }
    for (size_t i = 0; i < LOOKS; i++) {
        atomic_store_explicit(&opened[i], 0, memory_order_relaxed);
        atomic_store_explicit(&asked_for[i], 0, memory_order_relaxed);
    }
}

void stamps_rename_directory(const char *from, const char *to)
{
    table_rename(&holds, from, to);
}
