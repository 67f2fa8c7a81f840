/* journal.c - see journal.h. */
#include "files/journal.h"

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
#include "files/first_inputs.h"
#include "files/table.h"

enum { MARK_NS = 5000000 };

/* The processor time of this thread at its newest ENTRY_CREATE, or 0. */
static _Thread_local int64_t created_ns __attribute__((tls_model("initial-exec")));

static struct {
    char created[PATH_MAX]; /* by the newest entry, or "" */
    int64_t created_step;
    int fd;
    ino_t inode;
    off_t size, size_before;
    int64_t time_ns;
    struct bytes bytes;
} journal = {.fd = -1};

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
        if ((head.kind == ENTRY_HOME) != (at == 0) || head.kind > ENTRY_OPAQUE || *path != '/')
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
    struct stat status;
    FILE *file = fopen(path, "re");
    char *bytes = file && fstat(fileno(file), &status) == 0 ? malloc(status.st_size + 1) : NULL;
    size_t size = bytes ? fread(bytes, 1, (size_t)status.st_size, file) : 0;
    int code = bytes && !ferror(file)
                   ? entries_parse(entries, bytes, size, path)
                   : error_set_errno(&files.error, ONWARD_ERR_IO, errno, "reading %.500s", path);
    if (file)
        fclose(file);
    free(bytes);
    return code;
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
static bool is_journal_open(void)
{
    struct stat status;
    return journal.fd >= 0 && fstat(journal.fd, &status) == 0 && status.st_ino == journal.inode &&
           status.st_dev == files.run_device;
}

/* The time tells journals apart if a process ID is used again. */
static bool open_journal(void)
{
    char path[PATH_MAX];
    struct stat status;
    int flags = O_WRONLY | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC;
    if (!path_format(path, "%s/journal.%d.%ld.%lld", files.own, files.rank, (long)files.pid,
                     (long long)journal.time_ns) ||
        !path_make_parents(path))
        return false;
    journal.fd = open(path, flags | (files.is_run_on_network ? O_DSYNC : 0), 0644);
    journal.size = 0;
    journal.inode = journal.fd >= 0 && fstat(journal.fd, &status) == 0 ? status.st_ino : 0;
    return journal.fd >= 0;
}

uint64_t entry_host(const char *path)
{
    char parent[PATH_MAX];
    struct stat status;
    struct statfs system;
    bool is_private = path_join(parent, path, "") && path_go_up(parent) &&
                      stat(parent, &status) == 0 && status.st_dev != files.run_device &&
                      statfs(parent, &system) == 0 && !is_network_file_system(system.f_type);
    return is_private ? table_hash(files.host) : 0;
}

bool entry_is_reachable(const struct entry *entry)
{
    return entry->head.host == 0 || entry->head.host == table_hash(files.host);
}

static int64_t read_clock_ns(clockid_t clock)
{
    struct timespec now = {0};
    clock_gettime(clock, &now);
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

bool journal_add(enum entry_kind kind, const char *path, const char *other, int64_t number)
{
    struct entry_head head = entry_head(kind, number);
    int64_t now_ns = read_clock_ns(CLOCK_REALTIME);
    *journal.created = '\0';
    /* The order of one process's entries holds even if the clock is set back. */
    head.time_ns = journal.time_ns = now_ns > journal.time_ns ? now_ns : journal.time_ns + 1;
    head.host = entry_host(path);
    first_inputs_exclude(kind, path, other);
    bool is_open = is_journal_open() || open_journal();
    entries_begin(&journal.bytes);
    if (journal.size > 0)
        journal.bytes.size = 0;
    entry_encode(&journal.bytes, head, path, other);
    journal.size_before = journal.size;
    if (is_open && !journal.bytes.has_failed &&
        write_all(journal.fd, journal.bytes.data, journal.bytes.size)) {
        journal.size += (off_t)journal.bytes.size;
        if (kind == ENTRY_CREATE && path_join(journal.created, path, "")) {
            journal.created_step = files.step;
            created_ns = read_clock_ns(CLOCK_THREAD_CPUTIME_ID);
        }
        return true;
    }
    int reason = errno;
    files_warn(path, "cannot be put back after a failure, since %.200s cannot be written: %s",
               files.own, strerror(reason));
    if (is_open)
        journal_retract();
    errno = reason;
    return false;
}

void journal_retract(void)
{
    *journal.created = '\0';
    if (journal.fd >= 0 && ftruncate(journal.fd, journal.size_before) == 0)
        journal.size = journal.size_before;
    else
        journal_close(); /* No entry may follow a torn one. */
}

bool journal_may_have_mark(void)
{
    return created_ns > 0 && read_clock_ns(CLOCK_THREAD_CPUTIME_ID) - created_ns < MARK_NS;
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

void journal_spare_mark(void)
{
    if (*journal.created && journal.created_step == files.step && is_empty(journal.created))
        journal_retract();
}

void journal_close(void)
{
    *journal.created = '\0';
    if (is_journal_open())
        close(journal.fd);
    journal.fd = -1;
}
