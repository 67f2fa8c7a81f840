/* journal.c - see journal.h. */
#include "preload/files/journal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "base/grow.h"
#include "base/guess.h"
#include "preload/files/family.h"
#include "preload/files/first_inputs.h"
#include "preload/files/job.h"
#include "preload/files/mirror.h"
#include "preload/files/table.h"

enum { MARK_NS = 5000000, PASSED_MARK_NS = 50000000, HIGH_DESCRIPTOR = 200 };

/* The processor time of this thread at its newest ENTRY_CREATE, or 0. */
static _Thread_local int64_t created_ns __attribute__((tls_model("initial-exec")));

struct journal {
    int fd;
    ino_t inode;
    off_t size, size_before;
};

static struct journal journal = {.fd = -1}, amendable = {.fd = -1};

static struct {
    char created[PATH_MAX]; /* by the entry, or "" */
    int64_t created_step, time_ns;
    struct bytes bytes;
} newest;

struct entry_head entry_head(enum entry_kind kind, int64_t number)
{
    return (struct entry_head){.kind = kind,
                               .rank = files.rank,
                               .start = files.start,
                               .step = files.step,
                               .number = number};
}

void bytes_append(struct bytes *bytes, const void *data, size_t size)
{
    if (bytes->size + size > bytes->room) {
        size_t room = 2 * (bytes->size + size);
        char *grown = realloc(bytes->data, room);
        bytes->has_failed |= !grown;
        if (!grown)
            return;
        bytes->data = grown;
        bytes->room = room;
    }
    memcpy(bytes->data + bytes->size, data, size);
    bytes->size += size;
}

bool bytes_read(struct bytes *bytes, const char *path)
{
    char piece[1 << 14];
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t count = -1;
    bytes->size = 0;
    while (fd >= 0 && (count = read(fd, piece, sizeof piece)) > 0)
        bytes_append(bytes, piece, (size_t)count);
    if (fd >= 0)
        close(fd);
    bytes_append(bytes, "", 1);
    bytes->size = bytes->has_failed ? 0 : bytes->size - 1;
    return count == 0 && !bytes->has_failed;
}

bool entry_changes_file(enum entry_kind kind)
{
    return (kind >= ENTRY_CREATE && kind <= ENTRY_RMDIR) || kind == ENTRY_APPEND;
}

void entry_encode(struct bytes *bytes, struct entry_head head, const char *path, const char *other)
{
    head.path_bytes = (uint32_t)strlen(path) + 1;
    head.other_bytes = (uint32_t)strlen(other) + 1;
    bytes_append(bytes, &head, sizeof head);
    bytes_append(bytes, path, head.path_bytes);
    bytes_append(bytes, other, head.other_bytes);
}

void entries_begin(struct bytes *bytes)
{
    bytes->size = 0;
    bytes->has_failed = false;
    entry_encode(bytes, entry_head(ENTRY_HOME, files.task_begin_s), files.run,
                 files.first_directory);
}

/* Where the run directory was when a list was written, and the folder that has moved with it. */
struct relocation {
    char run[PATH_MAX], from[PATH_MAX], to[PATH_MAX];
};

static void find_relocation(struct relocation *moved, const char *run, const char *directory)
{
    path_join(moved->run, run, "");
    path_join(moved->from, run, "");
    path_join(moved->to, files.run, "");
    while (*moved->from && !strcmp(path_name(moved->from), path_name(moved->to))) {
        path_go_up(moved->from);
        path_go_up(moved->to);
    }
    if (!path_below(directory, moved->from) || !path_below(files.first_directory, moved->to))
        *moved->from = '\0';
}

static char *relocate(const struct relocation *moved, const char *text)
{
    char path[PATH_MAX];
    if (!path_join(path, text, ""))
        return NULL;
    if (!path_rebase(path, moved->run, files.run))
        path_rebase(path, moved->from, moved->to);
    job_rename(path);
    return strdup(path);
}

static bool is_string(const char *text, size_t bytes, size_t left)
{
    return bytes > 0 && bytes <= left && bytes <= PATH_MAX && strnlen(text, bytes) == bytes - 1;
}

int entries_parse(struct entries *entries, const void *bytes, size_t size, const char *source)
{
    struct relocation moved = {.run = ""};
    struct entry_head head;
    for (size_t at = 0; size - at >= sizeof head;) {
        memcpy(&head, (const char *)bytes + at, sizeof head);
        const char *path = (const char *)bytes + at + sizeof head;
        size_t left = size - at - sizeof head;
        if (!is_string(path, head.path_bytes, left) ||
            !is_string(path + head.path_bytes, head.other_bytes, left - head.path_bytes))
            break;
        if ((head.kind == ENTRY_HOME) != (at == 0) || head.kind > ENTRY_LOCK || *path != '/')
            return error_set(&files.error, ONWARD_ERR_CORRUPT,
                             "%.500s: byte %zu: expected an entry about a file", source, at);
        if (at == 0)
            find_relocation(&moved, path, path + head.path_bytes);
        struct entry entry = {head, relocate(&moved, path),
                              relocate(&moved, path + head.path_bytes)};
        struct entry *grown = entry.path && entry.other
                                  ? grow_by_one(entries->at, entries->count, sizeof *grown)
                                  : NULL;
        if (!grown) {
            free(entry.path);
            free(entry.other);
            return error_set(&files.error, ONWARD_ERR_MEMORY, "no memory to read %.500s", source);
        }
        entries->at = grown;
        grown[entries->count++] = entry;
        at += sizeof head + head.path_bytes + head.other_bytes;
    }
    return ONWARD_OK;
}

int entries_read(struct entries *entries, const char *path)
{
    struct bytes bytes = {0};
    int code = bytes_read(&bytes, path)
                   ? entries_parse(entries, bytes.data, bytes.size, path)
                   : error_set_errno(&files.error, ONWARD_ERR_IO, errno, "reading %.500s", path);
    free(bytes.data);
    return code;
}

/* ENTRY_ROLLED follows the work of all hosts, whatever their clocks say. */
static int in_order(const void *left, const void *right)
{
    const struct entry_head *a = &((const struct entry *)left)->head,
                            *b = &((const struct entry *)right)->head;
    if (a->start != b->start)
        return a->start < b->start ? -1 : 1;
    if (a->step != b->step)
        return a->step < b->step ? -1 : 1;
    if ((a->kind == ENTRY_ROLLED) != (b->kind == ENTRY_ROLLED))
        return a->kind == ENTRY_ROLLED ? 1 : -1;
    return (a->time_ns > b->time_ns) - (a->time_ns < b->time_ns);
}

void entries_sort(struct entries *entries)
{
    if (entries->count > 0)
        qsort(entries->at, entries->count, sizeof *entries->at, in_order);
}

void entries_free(struct entries *entries)
{
    for (size_t i = 0; i < entries->count; i++) {
        free(entries->at[i].path);
        free(entries->at[i].other);
    }
    free(entries->at);
    *entries = (struct entries){0};
}

int entries_publish(const char *name, const void *bytes, size_t size)
{
    char path[PATH_MAX], part[PATH_MAX];
    int fd = path_format(path, "%s/%s", files.own, name) && path_join(part, path, ".part") &&
                     path_make_parents(part)
                 ? open(part, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644)
                 : -1;
    bool is_written = fd >= 0 && write_all(fd, bytes, size);
    if (fd >= 0 && close(fd) == 0 && is_written && rename(part, path) == 0)
        return ONWARD_OK;
    return error_set_errno(&files.error, ONWARD_ERR_IO, errno, "writing %.500s", path);
}

/* A program may close descriptors that it does not know, and open others in their place. */
static bool is_open(const struct journal *one)
{
    struct stat status;
    return one->fd >= 0 && fstat(one->fd, &status) == 0 && status.st_ino == one->inode &&
           status.st_dev == files.run_device;
}

/* The time tells journals apart if a process ID is used again. An executed program may unpack a
 * million files, and must not wait for the server with each. A shell counts on its low descriptors.
 */
static bool open_journal(struct journal *one)
{
    char path[PATH_MAX];
    struct stat status;
    bool waits = files.is_run_on_network && one == &journal && !files.is_executed;
    /* A child may have begun before its parent became a rank. */
    const struct files_process *owner = files.progress ? &files.progress->rank : &files;
    char name[sizeof files.candidate + 16];
    if (*owner->candidate)
        snprintf(name, sizeof name, "candidate.%s", owner->candidate);
    else
        snprintf(name, sizeof name, "journal.%d", owner->rank);
    if (!path_format(path, "%s/%s.%ld.%lld", files.own, name, (long)files.pid,
                     (long long)newest.time_ns) ||
        !path_make_parents(path))
        return false;
    one->fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | (waits ? O_DSYNC : 0), 0644);
    int high =
        files.is_executed && one->fd >= 0 ? fcntl(one->fd, F_DUPFD_CLOEXEC, HIGH_DESCRIPTOR) : -1;
    if (high >= 0) {
        close(one->fd);
        one->fd = high;
    }
    one->size = 0;
    one->inode = one->fd >= 0 && fstat(one->fd, &status) == 0 ? status.st_ino : 0;
    return one->fd >= 0;
}

static void close_journal(struct journal *one)
{
    if (is_open(one))
        close(one->fd);
    one->fd = -1;
}

static void retract(struct journal *one)
{
    if (one->fd >= 0 && ftruncate(one->fd, one->size_before) == 0 &&
        lseek(one->fd, one->size_before, SEEK_SET) >= 0)
        one->size = one->size_before;
    else
        close_journal(one); /* No entry may follow a torn one. */
}

uint64_t entry_host(const char *path)
{
    char parent[PATH_MAX];
    struct stat status;
    struct statfs system;
    bool is_found = false;
    for (path_join(parent, path, ""); !is_found && path_go_up(parent);)
        is_found = stat(parent, &status) == 0;
    bool is_private = is_found && status.st_dev != files.run_device &&
                      statfs(parent, &system) == 0 && !is_network_file_system(system.f_type);
    return is_private ? table_hash(files.host) : 0;
}

bool entry_is_reachable(const struct entry *entry)
{
    return entry->head.host == 0 || entry->head.host == table_hash(files.host);
}

/* The order of one process's entries holds even if the clock is set back. */
int64_t journal_next_time_ns(void)
{
    int64_t now_ns = read_clock_ns(CLOCK_REALTIME);
    return newest.time_ns = now_ns > newest.time_ns ? now_ns : newest.time_ns + 1;
}

int64_t journal_newest_time_ns(void)
{
    return newest.time_ns;
}

static bool add(struct journal *one, struct entry_head head, const char *path, const char *other)
{
    if (!head.time_ns) {
        *newest.created = '\0';
        head.time_ns = journal_next_time_ns();
    }
    head.host = entry_host(head.kind == ENTRY_MOVE && path_below(path, files.run) ? other : path);
    mirror_add_entry(head.kind, path, other, files.phase == FILES_FIRST_SETUP);
    if (head.kind == ENTRY_LENGTH || head.kind == ENTRY_PATCH || head.kind == ENTRY_WHOLE)
        first_inputs_exclude(path, false); /* The call that opened it might only have read. */
    bool is_ready = is_open(one) || open_journal(one);
    entries_begin(&newest.bytes);
    if (one->size > 0)
        newest.bytes.size = 0;
    entry_encode(&newest.bytes, head, path, other);
    one->size_before = one->size;
    if (is_ready && !newest.bytes.has_failed &&
        write_all(one->fd, newest.bytes.data, newest.bytes.size)) {
        one->size += (off_t)newest.bytes.size;
        return true;
    }
    int reason = errno;
    files_warn(path, "cannot be put back after a failure, since %.200s cannot be written: %s",
               files.own, strerror(reason));
    if (is_ready)
        retract(one);
    errno = reason;
    return false;
}

bool journal_add(enum entry_kind kind, const char *path, const char *other, int64_t number)
{
    if (!add(&journal, entry_head(kind, number), path, other))
        return false;
    if (kind == ENTRY_CREATE && path_join(newest.created, path, "")) {
        newest.created_step = files.step;
        created_ns = read_clock_ns(CLOCK_THREAD_CPUTIME_ID);
    }
    return true;
}

bool journal_add_amendable(enum entry_kind kind, const char *path, const char *other,
                           int64_t number, struct journal_place *place)
{
    if (!add(&amendable, entry_head(kind, number), path, other))
        return false;
    *place = (struct journal_place){amendable.inode, amendable.size - (off_t)strlen(other) - 1};
    return true;
}

bool journal_add_stamp(enum entry_kind kind, const char *path, const char *stamp, int64_t number,
                       int64_t time_ns)
{
    struct entry_head head = entry_head(kind, number);
    head.time_ns = time_ns;
    return add(&amendable, head, path, stamp);
}

bool journal_amend(const struct journal_place *place, const char *text)
{
    return place->inode == amendable.inode && is_open(&amendable) &&
           pwrite(amendable.fd, text, strlen(text), place->offset) == (ssize_t)strlen(text);
}

void journal_sync_amendable(void)
{
    if (is_open(&amendable))
        (void)fdatasync(amendable.fd); /* Without it, the loss of this host repeats some lines. */
}

void journal_retract(void)
{
    *newest.created = '\0';
    retract(&journal);
}

/* Returns the wall clock where the rank's processor time cannot be read. */
static int64_t read_rank_time_ns(void)
{
    clockid_t clock;
    return read_clock_ns(
        clock_getcpuclockid(files.progress->rank.pid, &clock) == 0 ? clock : CLOCK_MONOTONIC);
}

static bool has_own_mark(void)
{
    return created_ns > 0 && read_clock_ns(CLOCK_THREAD_CPUTIME_ID) - created_ns < MARK_NS;
}

/* On a busy host the rank may wait long for a core, and its threads may spin while it waits for
 * the program. So either the clock or the rank's processor time may show that little has passed. */
static bool has_passed_mark(void)
{
    const struct progress *progress = files.progress;
    return progress->mark_ns > 0 && progress->mark_step == progress->step &&
           (read_clock_ns(CLOCK_MONOTONIC) - progress->mark_ns < PASSED_MARK_NS ||
            read_rank_time_ns() - progress->mark_rank_time_ns < PASSED_MARK_NS);
}

bool journal_may_have_mark(void)
{
    return has_own_mark() || has_passed_mark();
}

static bool is_empty(const char *path)
{
    struct stat status;
    int count = 0;
    DIR *directory = opendir(path);
    if (!directory)
        return lstat(path, &status) == 0 && status.st_size == 0;
    while (count <= 2 && readdir(directory))
        count++;
    closedir(directory);
    return count <= 2;
}

static bool is_newest_a_mark(void)
{
    return *newest.created && newest.created_step == files.step && is_empty(newest.created);
}

void journal_spare_mark(void)
{
    if (has_own_mark() && is_newest_a_mark() && guess(GUESS_FAILURE_MARK, newest.created))
        journal_retract();
    else if (has_passed_mark() && guess(GUESS_FAILURE_MARK, "a command's file") &&
             truncate(files.progress->mark_journal, files.progress->mark_offset) == 0)
        files.progress->mark_ns = 0;
}

void journal_pass_mark(void)
{
    if (!is_newest_a_mark() || !is_open(&journal) ||
        !path_of_descriptor(journal.fd, files.progress->mark_journal))
        return;
    files.progress->mark_offset = journal.size_before;
    files.progress->mark_step = files.progress->step;
    files.progress->mark_rank_time_ns = read_rank_time_ns();
    files.progress->mark_ns = read_clock_ns(CLOCK_MONOTONIC);
}

bool journal_is_own(ino_t inode)
{
    return inode == journal.inode || inode == amendable.inode;
}

void journal_close(void)
{
    *newest.created = '\0';
    close_journal(&journal);
    close_journal(&amendable);
}
