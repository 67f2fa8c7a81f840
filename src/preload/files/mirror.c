/* mirror.c - see mirror.h. */
#include "preload/files/mirror.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "preload/files/family.h"
#include "preload/files/first_versions.h"
#include "preload/files/follow.h"
#include "preload/files/job.h"
#include "preload/files/mirror_links.h"

/* A link does not help if the script empties the file. So small files get a copy on suspicion. */
enum {
    SUSPICION_BYTES = 64 << 20, /* for all such files of a start, and for one that grows */
    LEAST_CHARGE_BYTES = 64 << 10,
    COMPARED_BYTES = 256,
    STORED_FLAGS = 0xff
};

static struct {
    struct table pending;  /* of unsigned flags */
    struct table known;    /* of struct output, as the index has it */
    struct table journals; /* of the children: struct read_so_far */
    int64_t suspicion_bytes, allowed_bytes;
    bool has_node;
} mirror;

struct read_so_far {
    off_t size;
    size_t count;
};

/* ---- what has changed ---- */

void mirror_add(const char *path, unsigned flags)
{
    if (!files.job.is_on || !files_follow(path) || files_is_scripts_temporary(path))
        return;
    bool is_new = !table_find(&mirror.pending, path);
    unsigned *all = table_make(&mirror.pending, path, sizeof *all);
    if (!all)
        files_warn(path, "is not kept for the next allocation: out of memory");
    else if (is_new)
        *all = flags;
    else
        *all = (*all | (flags & ~(MIRROR_CREATED | MIRROR_SETUP))) & (flags | ~MIRROR_SETUP);
}

/* Ranks change their hosts, so the name of a copy from a node's disk holds for one start. */
static void name_copy(char name[MIRROR_NAME_BYTES], const char *path, uint64_t host)
{
    snprintf(name, MIRROR_NAME_BYTES, JOB_FILES_COPIES "/%016" PRIx64 ".%" PRId64,
             table_hash(path) ^ host, host ? files.start : 0);
}

static int64_t read_given_size(const char *name)
{
    char mark[PATH_MAX];
    return job_path(mark, "%s.given", name) ? path_read_number(mark) : -1;
}

int64_t mirror_given_size(const struct output *output)
{
    return read_given_size(output->copy);
}

static int64_t sum_bytes(const char *path, int64_t size)
{
    uint64_t sums[2];
    return first_versions_sum(path, size, MIRROR_SMALL_BYTES, NULL, sums) ? (int64_t)(sums[0] >> 1)
                                                                          : -1;
}

bool mirror_has_given_bytes(const struct output *output, const char *path, int64_t size)
{
    char mark[PATH_MAX];
    int64_t given = job_path(mark, "%s.sum", output->copy) ? path_read_number(mark) : -1;
    return given >= 0 && given == sum_bytes(path, size);
}

/* The script is going to write such a file again in the next allocation, and in place. */
void mirror_look_for_given(const char *path, bool is_removed)
{
    char name[MIRROR_NAME_BYTES], mark[PATH_MAX];
    struct stat status;
    if (!files.job.is_on || table_find(&mirror.known, path) || table_find(&mirror.pending, path) ||
        lstat(path, &status) != 0 ||
        (status.st_size > MIRROR_SMALL_BYTES && (is_removed || status.st_nlink > 1)))
        return;
    /* An earlier line's link has set the time of the inode. A wrapper may run before the rank. */
    struct timespec changed = status.st_nlink > 1 ? status.st_mtim : status.st_ctim;
    int64_t last_ns = files.job.rank_ns > 0 && status.st_size <= MIRROR_SMALL_BYTES
                          ? files.job.rank_ns
                          : files.job.line_ns;
    name_copy(name, path, 0);
    if (job_time_ns(changed, 0) < files.job.begin_ns ||
        time_ns(changed) - files.job.skew_ns > last_ns)
        return;
    if (job_path(mark, "%s.given", name))
        path_mark_number(mark, status.st_size);
    if (S_ISREG(status.st_mode) && job_path(mark, "%s.sum", name))
        path_mark_number(mark, sum_bytes(path, status.st_size));
}

void mirror_add_entry(enum entry_kind kind, const char *path, const char *other, bool is_setup)
{
    unsigned flags = is_setup ? MIRROR_SETUP : 0;
    if (!files.job.is_on || !entry_changes_file(kind))
        return;
    if (kind == ENTRY_LENGTH)
        mirror_look_for_given(path, false);
    if (files.progress && files.pid != files.progress->rank.pid) {
        files.progress->child_entries++;
        return;
    }
    mirror_add(path, flags | (kind == ENTRY_APPEND   ? OUTPUT_APPENDED
                              : kind == ENTRY_LENGTH ? 0
                              : kind == ENTRY_CREATE ? MIRROR_CREATED | MIRROR_REWRITTEN
                                                     : MIRROR_REWRITTEN));
    if (kind == ENTRY_MOVE)
        mirror_add(other, flags | MIRROR_REWRITTEN | MIRROR_TREE);
}

static void read_child_journal(const char *path)
{
    struct stat status;
    struct entries entries = {0};
    struct read_so_far *read = table_make(&mirror.journals, path, sizeof *read);
    if (!read || stat(path, &status) != 0 || status.st_size == read->size ||
        journal_is_own(status.st_ino))
        return;
    if (entries_read(&entries, path) != ONWARD_OK)
        files_warn(path, "cannot be read, so a requeue may lose outputs");
    /* The last entry may have been taken back, or its operation may have come later. */
    for (size_t i = read->count > 0 ? read->count - 1 : 0; i < entries.count; i++)
        mirror_add_entry(entries.at[i].head.kind, entries.at[i].path, entries.at[i].other,
                         entries.at[i].head.step < 0);
    *read = (struct read_so_far){status.st_size, entries.count};
    entries_free(&entries);
}

static void add_children(void)
{
    char path[PATH_MAX];
    int rank;
    DIR *folder = atomic_exchange(&files.progress->child_entries, 0) ? opendir(files.own) : NULL;
    for (const struct dirent *file; folder && (file = readdir(folder));)
        if (sscanf(file->d_name, "journal.%d.", &rank) == 1 && rank == files.rank &&
            path_format(path, "%s/%s", files.own, file->d_name))
            read_child_journal(path);
    if (folder)
        closedir(folder);
    for (struct slot *slot = NULL; (slot = family_next(SHELF_OPEN, slot));)
        mirror_add(slot->text, 0);
}

void mirror_adopt(const char *path, const struct output *output, unsigned flags)
{
    char old[PATH_MAX], new[PATH_MAX];
    struct output *known = table_make(&mirror.known, path, sizeof *known);
    mirror_add(path, flags);
    if (!known)
        return;
    *known = *output;
    if (*output->copy == '-')
        return;
    known->host = entry_host(path);
    name_copy(known->copy, path, known->host);
    if (!strcmp(known->copy, output->copy) || !job_path(old, "%s", output->copy) ||
        !job_path(new, "%s", known->copy) || rename(old, new) != 0)
        return;
    mirror_index_add(path, known);
    mirror_index_flush();
}

/* ---- copies ---- */

/* Counting the copies takes long, so each rank takes its share of the room between two counts. */
static bool take_room(int64_t bytes)
{
    if (bytes > mirror.allowed_bytes) {
        int64_t room = job_files_room_bytes(files.run);
        if (bytes > room) {
            errno = EFBIG;
            return false;
        }
        mirror.allowed_bytes = bytes + (room - bytes) / (2 * (int64_t)files.ranks);
    }
    mirror.allowed_bytes -= bytes;
    return true;
}

static bool read_end(const char *path, int64_t end, char bytes[COMPARED_BYTES])
{
    ssize_t count = end < COMPARED_BYTES ? end : COMPARED_BYTES;
    int fd = path_open_unnoticed(path);
    bool is_read = fd >= 0 && pread(fd, bytes, (size_t)count, end - count) == count;
    path_close_unnoticed(fd);
    return is_read;
}

bool mirror_has_grown(const char *path, const char *copy, int64_t copy_size)
{
    char ends[2][COMPARED_BYTES] = {""};
    return read_end(path, copy_size, ends[0]) && read_end(copy, copy_size, ends[1]) &&
           !memcmp(ends[0], ends[1], COMPARED_BYTES);
}

/* A copy has the time of its output, by which any process can tell whether it is up to date. */
static bool write_copy(const char *path, const struct stat *status, int64_t from, const char *copy)
{
    int in = path_open_unnoticed(path);
    int out = in >= 0 ? open(copy, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) : -1;
    bool is_done = out >= 0 && copy_range(in, from, out, from, status->st_size - from) &&
                   (!files.is_run_on_network || fdatasync(out) == 0) &&
                   futimens(out, (struct timespec[]){status->st_atim, status->st_mtim}) == 0;
    is_done = out >= 0 && close(out) == 0 && is_done;
    path_close_unnoticed(in);
    return is_done;
}

static bool renew_copy(const char *path, const struct stat *status, unsigned flags,
                       const char *copy)
{
    char part[PATH_MAX];
    struct stat old;
    bool exists = lstat(copy, &old) == 0;
    if (S_ISLNK(status->st_mode) || (exists && !S_ISREG(old.st_mode)))
        exists = unlink(copy) != 0 && exists;
    if (S_ISLNK(status->st_mode))
        return path_copy(path, copy);
    if (exists && !(flags & MIRROR_REWRITTEN) && have_same_stamp(&old, status))
        return true;
    if (!take_room(status->st_size - (exists ? old.st_size : 0)))
        return false;
    if (exists && !(flags & MIRROR_REWRITTEN) && old.st_nlink == 1 &&
        old.st_size < status->st_size && mirror_has_grown(path, copy, old.st_size))
        return write_copy(path, status, old.st_size, copy);
    if (!path_format(part, "%s.%d.%ld", copy, files.rank, (long)files.pid))
        return false;
    if (write_copy(path, status, 0, part) && rename(part, copy) == 0)
        return true;
    int reason = errno;
    unlink(part);
    errno = reason;
    return false;
}

static bool copies_on_suspicion(const struct stat *status, const char *copy)
{
    int64_t share = files.rank > 0 ? files.ranks : 1, limit = job_files_limit_bytes();
    int64_t charge = status->st_size > LEAST_CHARGE_BYTES ? status->st_size : LEAST_CHARGE_BYTES;
    int64_t most = limit >= 0 && limit / 4 < SUSPICION_BYTES ? limit / 4 : SUSPICION_BYTES;
    if (path_exists(copy))
        return status->st_size <= most;
    if (status->st_size > MIRROR_SMALL_BYTES || mirror.suspicion_bytes + charge > most / share)
        return false;
    mirror.suspicion_bytes += charge;
    return true;
}

static void keep_bytes(const char *path, const struct stat *status, unsigned flags,
                       struct output *output)
{
    char copy[PATH_MAX], link[PATH_MAX];
    bool is_safe = !output->host && mirror_links_add(path, status, output->link);
    bool is_linked = *output->link != '-';
    name_copy(output->copy, path, output->host);
    bool needs_copy = !is_safe || (flags & MIRROR_NEEDS_COPY) || mirror_given_size(output) >= 0;
    if (job_path(copy, "%s", output->copy) && (needs_copy || copies_on_suspicion(status, copy)) &&
        renew_copy(path, status, flags, copy)) {
        needs_copy = true;
    } else {
        if (needs_copy)
            files_warn(path, "is not kept for the next allocation: %s",
                       errno == EFBIG ? "its copy would exceed ONWARD_FILES_MB, or half of the "
                                        "free room beside the run directory"
                                      : strerror(errno));
        unlink(copy);
        strcpy(output->copy, "-");
    }
    if (needs_copy && is_linked && (flags & MIRROR_UNLINKED) &&
        job_path(link, "%s", output->link) && unlink(link) == 0)
        strcpy(output->link, "-");
}

bool mirror_lend(const char *path, const char *blob)
{
    char name[MIRROR_NAME_BYTES], copy[PATH_MAX];
    struct stat file, copied;
    uint64_t host = files.job.is_on ? entry_host(path) : 0;
    name_copy(name, path, host);
    return host && job_path(copy, "%s", name) && lstat(copy, &copied) == 0 &&
           lstat(path, &file) == 0 && have_same_stamp(&file, &copied) && link(copy, blob) == 0 &&
           chmod(blob, file.st_mode & 0777) == 0;
}

/* ---- the update ---- */

static void forget(struct row *row)
{
    char copy[PATH_MAX];
    const struct output *output = row->value;
    mirror_links_release(output->link);
    if (*output->copy != '-' && job_path(copy, "%s", output->copy))
        unlink(copy);
    table_remove(&mirror.known, row);
}

static void drop(const char *path, unsigned flags)
{
    char name[MIRROR_NAME_BYTES], copy[PATH_MAX];
    struct row *row = table_find(&mirror.known, path);
    const struct output *known = row ? row->value : NULL;
    struct output end = {.flags = known ? 0 : OUTPUT_REMOVED,
                         .rank = known ? known->rank : files.rank,
                         .host = entry_host(path),
                         .link = "-",
                         .copy = "-"};
    if (!known && (flags & MIRROR_CREATED))
        return;
    mirror_index_add(path, &end);
    name_copy(name, path, end.host); /* Another rank may have kept the file. */
    if (job_path(copy, "%s", name))
        unlink(copy);
    bool is_directory = known && S_ISDIR(known->mode);
    if (row)
        forget(row);
    for (struct row *each = is_directory ? table_next(&mirror.known, NULL) : NULL, *next; each;
         each = next) {
        next = table_next(&mirror.known, each);
        if (path_below(each->path, path) && !table_find(&mirror.pending, each->path))
            forget(each);
    }
}

/* A file that grows gets no entry at each note. */
static bool is_listed(const char *path, const struct output *old, const struct output *new)
{
    return old->mode == new->mode && old->flags == new->flags && old->inode == new->inode &&
           old->host == new->host && !strcmp(old->link, new->link) &&
           !strcmp(old->copy, new->copy) &&
           (*new->copy != '-' || S_ISDIR(new->mode) ||
            (old->size == new->size && old->modified_ns == new->modified_ns) ||
            (old->size <= new->size &&follow_has_open(path)));
}

static bool keep(void *given_flags, const char *path, const struct stat *status, int depth)
{
    unsigned flags = *(const unsigned *)given_flags;
    bool has_bytes = S_ISREG(status->st_mode) || S_ISLNK(status->st_mode);
    struct output *old = (has_bytes || S_ISDIR(status->st_mode)) && (!depth || files_follow(path))
                             ? table_make(&mirror.known, path, sizeof *old)
                             : NULL;
    if (!old)
        return false;
    struct output new = {.flags = (old->flags | flags) & STORED_FLAGS & ~OUTPUT_REMOVED,
                         .mode = status->st_mode,
                         .rank = old->mode ? old->rank : files.rank,
                         .host = entry_host(path),
                         .inode = status->st_ino,
                         .size = status->st_size,
                         .modified_ns = time_ns(status->st_mtim),
                         .link = "-",
                         .copy = "-"};
    if (new.host && !mirror.has_node && files.rank != LAUNCHER_RANK)
        job_note_node();
    mirror.has_node |= new.host != 0;
    if (has_bytes && !(new.flags &OUTPUT_UNKEPT))
        keep_bytes(path, status, flags, &new);
    if (old->inode != new.inode)
        mirror_links_release(old->link);
    if (!is_listed(path, old, &new))
        mirror_index_add(path, memcpy(old, &new, sizeof new));
    return flags & MIRROR_TREE;
}

bool mirror_is_on_jobs_disk(const char *path)
{
    return entry_host(path) || !mirror_links_can_last(path);
}

static bool charge(void *bytes, const char *path, const struct stat *status, int depth)
{
    (void)path, (void)depth;
    *(int64_t *)bytes += status->st_size + LEAST_CHARGE_BYTES;
    return *(int64_t *)bytes <= SUSPICION_BYTES;
}

/* A repeated setup stages its data again. A part of that data would look like all of it. */
static bool has_staged_data(void)
{
    struct stat status;
    int64_t bytes = 0;
    for (const struct row *row = NULL;
         bytes <= SUSPICION_BYTES && (row = table_next(&mirror.pending, row));) {
        unsigned flags = *(const unsigned *)row->value;
        if ((flags & MIRROR_SETUP) && mirror_is_on_jobs_disk(row->path) &&
            lstat(row->path, &status) == 0 && (!S_ISDIR(status.st_mode) || (flags & MIRROR_TREE)))
            path_walk(row->path, charge, &bytes);
        if (bytes > SUSPICION_BYTES)
            files_warn(row->path, "and the other files that the setup has put on this node's disk "
                                  "count as staged data, and are not kept for the next allocation");
    }
    return bytes > SUSPICION_BYTES;
}

/* Removals come first, since they make room. */
void mirror_update(void)
{
    bool skips_setup = has_staged_data();
    for (int keeps = 0; keeps < 2; keeps++)
        for (struct row *row = NULL; (row = table_next(&mirror.pending, row));) {
            unsigned *flags = row->value;
            if (skips_setup && (*flags & MIRROR_SETUP) && mirror_is_on_jobs_disk(row->path))
                continue;
            if (keeps)
                path_walk(row->path, keep, flags);
            else if (!path_exists(row->path) && (errno == ENOENT || errno == ENOTDIR))
                drop(row->path, *flags);
        }
    table_clear(&mirror.pending);
    mirror_index_flush();
}

void mirror_note(const struct bytes *record)
{
    struct entries active = {0};
    if (entries_parse(&active, record->data, record->size, "the record") != ONWARD_OK)
        files_warn(files.run, "%s, so a requeue may lose outputs", files.error.text);
    for (size_t i = 0; i < active.count; i++)
        if (active.at[i].head.kind == ENTRY_LENGTH)
            mirror_add(active.at[i].path, 0);
    entries_free(&active);
    add_children();
    mirror_update();
    if (files.rank == 0)
        mirror_links_sweep();
}

void mirror_close(void)
{
    table_clear(&mirror.pending);
    table_clear(&mirror.known);
    mirror.suspicion_bytes = mirror.allowed_bytes = 0;
    mirror_index_close();
    mirror_links_close();
}
