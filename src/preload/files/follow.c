/* follow.c - see follow.h. */
#include "preload/files/follow.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "base/path_traits.h"
#include "preload/files/alias.h"
#include "preload/files/appends.h"
#include "preload/files/children.h"
#include "preload/files/doubts.h"
#include "preload/files/family.h"
#include "preload/files/kept.h"
#include "preload/files/mirror.h"
#include "preload/files/mirror_links.h"
#include "preload/files/stamps.h"
#include "preload/files/table.h"
#include "preload/files/written.h"

enum {
    BLOCK_BYTES = 16 << 10,  /* overwritten bytes are saved in whole blocks */
    SMALL_BYTES = 64 << 10,  /* a rest of this size is saved at once */
    RENAMED_BYTES = 8 << 20, /* a larger file is renamed before it is emptied, and not copied */
    MOST_RANGES = 16
};

struct range {
    int64_t from, to;
};

struct file {
    ino_t inode;
    int64_t exposed; /* the bytes before this offset existed at the note, and may be unsaved */
    int64_t noted;   /* the length at the note */
    int64_t since_s; /* see kept_since */
    struct range saved[MOST_RANGES];
    int saved_count;
    int64_t saved_bytes;
    struct timespec synced; /* the time of the last change that has reached the server */
    struct timespec mapped; /* the time of the last change, at the last note with a mapping */
    struct appended appended;
    int64_t begun_ns; /* the time of the entry that began the change, or 0 after a note */
    time_t unseen_s;  /* since when an executed program's stdio may append, or 0 */
    uint64_t host;
    bool is_map_written, is_map_kept;
    bool has_ranges; /* see appends.h */
    bool is_changed; /* a record or an entry has the file's length, and `exposed` is valid */
    bool is_new;     /* created since the note */
    bool is_used;    /* since the note */
    bool is_on_network;
};

struct descriptor {
    struct row *_Atomic row;
    FILE *stream;
    dev_t device;
    ino_t inode;
    const char *doubt; /* why a restore cannot put the open file back, or NULL */
    pid_t thread;      /* that has opened it after a script's setup, or 0 */
    bool appends, is_mapped, is_vouched;
    bool is_fresh;      /* it has not appended yet */
    bool may_overwrite; /* stdio has it, and has stood before the file's end */
};

static struct table active;
static struct descriptor descriptors[FOLLOW_DESCRIPTORS];
static atomic_int descriptor_end;
static int64_t mapped_bytes; /* of unchanged files, since the note */
bool follow_is_arriving;

bool follow_may_know(int fd)
{
    return fd >= 0 && fd < FOLLOW_DESCRIPTORS && descriptors[fd].row;
}

bool follow_may_append(int fd)
{
    return follow_may_know(fd) && descriptors[fd].appends && files.is_script;
}

int follow_descriptor_end(void)
{
    return descriptor_end;
}

/* close is not wrapped, so a descriptor is checked before anything depends on it. */
static struct row *row_of(int fd, struct stat *status)
{
    if (!follow_may_know(fd))
        return NULL;
    struct descriptor *descriptor = &descriptors[fd];
    if (fstat(fd, status) != 0 || status->st_ino != descriptor->inode ||
        status->st_dev != descriptor->device || (fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDONLY)
        descriptor->row = NULL;
    return descriptor->row;
}

void follow_overwrites(int fd, int64_t offset)
{
    if (follow_may_know(fd) && !descriptors[fd].appends)
        written_add(descriptors[fd].row->path, offset, true);
}

const char *follow_path(int fd)
{
    struct stat status;
    const struct row *row = row_of(fd, &status);
    return row ? row->path : NULL;
}

bool follow_is_changed(int fd)
{
    return follow_may_know(fd) && ((const struct file *)descriptors[fd].row->value)->is_changed;
}

void follow_warn(int fd, const char *text, bool is_doubt)
{
    files_lock();
    const char *path = follow_path(fd);
    if (path && follow_is_changed(fd))
        files_warn(path, "%s", text);
    if (path && is_doubt)
        descriptors[fd].doubt = text;
    files_unlock();
}

void follow_note_doubt(struct bytes *record, const char *path, const char *reason)
{
    files_warn(path, "%s", reason);
    entry_encode(record, entry_head(ENTRY_DOUBT, 0), path, reason);
}

FILE *follow_stream(int fd)
{
    return follow_may_know(fd) ? descriptors[fd].stream : NULL;
}

static struct row *activate(const char *path, const struct stat *status)
{
    struct statfs system;
    struct row *row = table_add(&active, path);
    if (row && !row->value && !(row->value = calloc(1, sizeof(struct file)))) {
        table_remove(&active, row);
        row = NULL;
    }
    if (!row) {
        doubts_risk(path, "cannot be put back after a failure: out of memory");
        return NULL;
    }
    struct file *file = row->value;
    if (file->inode != status->st_ino) /* The file is new here, or another rank has replaced it. */
        *file = (struct file){.inode = status->st_ino,
                              .has_ranges = files.is_script,
                              .host = entry_host(path),
                              .is_on_network = statfs(path, &system) == 0 &&
                                               is_network_file_system(system.f_type)};
    file->is_used = true;
    return row;
}

static void expose(struct file *file, int64_t length)
{
    file->exposed = file->noted = length;
    file->saved_count = 0;
    file->saved_bytes = file->begun_ns = 0;
    file->is_new = false;
}

static void begin_change(struct row *row, const struct stat *status)
{
    struct file *file = row->value;
    if (file->is_changed)
        return;
    file->is_changed = true;
    file->since_s = kept_since(row->path, status);
    expose(file, status->st_size);
    if (journal_add(ENTRY_LENGTH, row->path, file->has_ranges ? APPENDS_ONLY : "", status->st_size))
        file->begun_ns = journal_newest_time_ns();
}

/* Call this before a change. If another process has written the file, then its bytes are the ones
 * to come back to, and no blob has them yet. */
static void hold(const char *path, bool builds_on_it)
{
    struct stat status;
    if (files_are_repeated() || !stamps_hold(path, builds_on_it, false))
        return;
    const struct row *row = table_find(&active, path);
    struct file *file = row ? row->value : NULL;
    if (!file || !file->is_changed || file->has_ranges || stat(path, &status) != 0 ||
        status.st_ino != file->inode)
        return;
    expose(file, status.st_size);
    if (journal_add(ENTRY_LENGTH, path, "", status.st_size))
        file->begun_ns = journal_newest_time_ns();
}

/* The file may change in another way than by appends that the wrappers see. */
static void end_ranges(struct row *row, const struct stat *status)
{
    struct file *file = row->value;
    bool has_begun = file->has_ranges && file->is_changed && !files_are_repeated();
    file->has_ranges = false;
    file->is_changed &= !has_begun;
    if (has_begun)
        begin_change(row, status);
}

/* Returns whether stdio may write to the descriptor. */
static bool is_unseen(int fd)
{
    return descriptors[fd].stream || fd == STDOUT_FILENO || fd == STDERR_FILENO;
}

static bool allows_ranges(int fd)
{
    return descriptors[fd].appends && (files.is_executed || !is_unseen(fd));
}

static void consider_unseen(int fd)
{
    struct stat status;
    struct row *row = files.is_script && is_unseen(fd) ? row_of(fd, &status) : NULL;
    if (!row)
        return;
    children_watch_phase();
    if (allows_ranges(fd))
        ((struct file *)row->value)->unseen_s = time(NULL);
    else {
        hold(row->path, true);
        end_ranges(row, &status);
    }
}

void follow_set_stream(int fd, FILE *stream)
{
    if (follow_may_know(fd) && (descriptors[fd].stream = stream))
        consider_unseen(fd);
}

static bool is_saved(const struct file *file, struct range range)
{
    range.to = range.to < file->exposed ? range.to : file->exposed;
    for (int i = 0; i < file->saved_count; i++)
        if (file->saved[i].from <= range.from && range.to <= file->saved[i].to)
            return true;
    return range.from >= range.to;
}

/* Saves the bytes in `range` that the note has seen. `fd` is the program's descriptor, or -1. */
static void preserve(struct row *row, int fd, struct range range)
{
    struct file *file = row->value;
    char blob[PATH_MAX];
    struct stat status;
    if (is_saved(file, range))
        return;
    range.from -= range.from % BLOCK_BYTES;
    bool is_rest = range.to >= file->exposed - BLOCK_BYTES || file->saved_count == MOST_RANGES ||
                   file->exposed - range.from <= SMALL_BYTES;
    range.to = is_rest ? file->exposed : range.to + BLOCK_BYTES - 1 - (range.to - 1) % BLOCK_BYTES;
    bool is_whole = range.from == 0 && range.to == file->noted && file->saved_bytes == 0;
    bool is_readable = fd >= 0 && (fcntl(fd, F_GETFL) & (O_ACCMODE | O_DIRECT)) == O_RDWR;
    int in = is_readable ? fd : open(row->path, O_RDONLY | O_CLOEXEC);
    bool is_kept = in >= 0 && file->saved_bytes <= KEPT_MOST_COPIED && fstat(in, &status) == 0 &&
                   kept_name(blob, file->since_s, is_whole ? &status : NULL) &&
                   ((is_whole && mirror_lend(row->path, blob)) ||
                    kept_copy(in, range.from, range.to - range.from, blob));
    if (in >= 0 && !is_readable)
        close(in);
    if (!is_kept)
        files_warn(row->path, "is overwritten in place, and onward cannot keep its earlier bytes: "
                              "a restart does not put them back");
    journal_add(is_whole ? ENTRY_WHOLE : ENTRY_PATCH, row->path, is_kept ? blob : "", range.from);
    file->saved_bytes += range.to - range.from;
    if (is_rest || !is_kept)
        file->exposed = is_kept ? range.from : 0;
    else
        file->saved[file->saved_count++] = range;
    if (is_whole)
        file->since_s = time(NULL);
    if (is_whole && is_kept)
        kept_add_birth(&status);
}

static bool add_create(const char *path, bool has_ranges)
{
    char shape[NAME_MAX + 1] = "";
    int64_t waypoint = files.progress ? files.progress->waypoint : 0;
    if (files.phase == FILES_FIRST_SETUP || waypoint > 0)
        alias_shape(path, waypoint, shape);
    return journal_add(ENTRY_CREATE, path, shape, has_ranges);
}

bool follow_create(const char *path)
{
    return add_create(path, false);
}

static bool is_open(const struct row *row)
{
    struct stat status;
    for (int fd = 0; row && fd < descriptor_end; fd++)
        if (descriptors[fd].row == row && row_of(fd, &status))
            return true;
    return false;
}

bool follow_has_open(const char *path)
{
    return is_open(table_find(&active, path));
}

static bool is_new(const struct row *row, const struct stat *status)
{
    const struct file *file = row ? row->value : NULL;
    return file && file->is_new && file->inode == status->st_ino;
}

/* Moves a large file to a blob, and leaves an empty one. Returns whether it has. */
static bool renew(const char *path, const struct stat *status)
{
    char blob[PATH_MAX];
    struct stat moved;
    struct row *row = table_find(&active, path);
    if (status->st_size <= RENAMED_BYTES || status->st_nlink != 1 + mirror_links_count(status) ||
        status->st_uid != geteuid() || status->st_dev != files.run_device ||
        access(path, W_OK) != 0 || is_new(row, status) || is_open(row) ||
        !kept_name(blob, kept_since(path, status), status) ||
        !journal_add(ENTRY_MOVE, path, blob, 0) || rename(path, blob) != 0)
        return false;
    /* Another rank may have been faster, and this is its new file. */
    if (lstat(blob, &moved) == 0 && moved.st_ino != status->st_ino && rename(blob, path) == 0) {
        journal_retract();
        return true;
    }
    follow_removed(path);
    follow_create(path);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0) {
        (void)fchmod(fd, status->st_mode & 07777);
        follow_opened(fd, path, true, true);
        close(fd);
    }
    return true;
}

void follow_truncate(const char *path, int64_t length)
{
    struct stat status;
    struct row *row =
        stat(path, &status) == 0 && S_ISREG(status.st_mode) ? activate(path, &status) : NULL;
    if (!row)
        return;
    hold(path, length > 0);
    end_ranges(row, &status);
    begin_change(row, &status);
    preserve(row, -1, (struct range){length, INT64_MAX});
}

/* The program counts on the room of a file that it has emptied. A failed write of stdio reaches no
 * wrapper, so that room has to be there beforehand. */
static void leave_room(const struct stat *emptied)
{
    struct statvfs system;
    if (emptied->st_size <= SMALL_BYTES || emptied->st_dev != files.run_device ||
        statvfs(files.run, &system) != 0 || system.f_blocks == 0)
        return;
    double lacking_bytes =
        (double)emptied->st_blocks * 512 - (double)system.f_bavail * system.f_frsize;
    if (lacking_bytes > 0)
        kept_free((int64_t)lacking_bytes);
}

bool follow_open(const char *path, int flags)
{
    struct stat status;
    if (lstat(path, &status) != 0)
        return errno == ENOENT && (flags & O_CREAT) &&
               add_create(path, files.is_script && (flags & O_APPEND));
    bool fails = (flags & O_CREAT) && (flags & O_EXCL);
    if (!S_ISREG(status.st_mode) || !(flags & O_TRUNC) || fails || access(path, W_OK) != 0)
        return false;
    /* A rank that is not followed may have created the same file a moment earlier. */
    if (status.st_size == 0 && (flags & O_CREAT) && stamps_has_removed(path))
        return add_create(path, false);
    hold(path, false);
    if (stamps_is_renewed(path))
        doubts_settle(path);
    if (!renew(path, &status))
        follow_truncate(path, 0);
    leave_room(&status);
    return false;
}

void follow_opened(int fd, const char *path, bool is_changed, bool is_created)
{
    struct stat status;
    if (fstat(fd, &status) != 0 || !S_ISREG(status.st_mode))
        return;
    struct row *row = activate(path, &status);
    if (!row)
        return;
    struct file *file = row->value;
    bool appends = fcntl(fd, F_GETFL) & O_APPEND;
    written_add(path, status.st_size, is_created);
    if (appends && !files_are_repeated() && !family_is_child())
        mirror_add(path, OUTPUT_APPENDED);
    bool is_held = is_changed && !(appends && file->has_ranges) && !files_are_repeated();
    if (is_held && is_created)
        stamps_hold(path, appends, true);
    else if (is_held)
        hold(path, appends || !follow_is_arriving);
    if (is_held && is_created && !follow_is_arriving && stamps_is_renewed(path))
        doubts_settle(path);
    if (!appends && is_created)
        file->has_ranges = false;
    else if (!appends)
        end_ranges(row, &status);
    if (family_is_child() && is_changed)
        children_opened(fd, path, status.st_ino, appends);
    if (is_created)
        kept_add_birth(&status);
    if (is_created || (is_changed && files_are_repeated())) {
        expose(file, 0);
        file->is_changed = file->is_new = true;
        file->since_s = time(NULL);
        file->begun_ns = journal_newest_time_ns();
    } else if (is_changed)
        begin_change(row, &status);
    if (fd >= FOLLOW_DESCRIPTORS) {
        doubts_risk(path, "may not be put back after a failure: its descriptor is too high");
        return;
    }
    descriptors[fd].stream = NULL;
    descriptors[fd].doubt = NULL;
    descriptors[fd].may_overwrite = false;
    descriptors[fd].device = status.st_dev;
    descriptors[fd].inode = status.st_ino;
    descriptors[fd].appends = appends;
    descriptors[fd].is_mapped = false;
    descriptors[fd].is_vouched &= descriptors[fd].row == row && !is_created;
    descriptors[fd].is_fresh = true;
    descriptors[fd].thread =
        files.is_script && files.phase == FILES_FOLLOWING && !follow_is_arriving
            ? (pid_t)syscall(SYS_gettid)
            : 0;
    descriptors[fd].row = row;
    descriptor_end = fd < descriptor_end ? descriptor_end : fd + 1;
    consider_unseen(fd);
}

void follow_appended(int fd, int64_t count, const void *bytes, size_t size)
{
    struct stat status;
    struct row *row = descriptors[fd].row;
    struct file *file = row ? row->value : NULL;
    int64_t end = file && file->has_ranges ? lseek(fd, 0, SEEK_CUR) : -1;
    if (end < count || (!appends_extend(&file->appended, end - count, end) &&
                        !(row_of(fd, &status) &&
                          appends_add(&file->appended, row->path, end - count, end, bytes, size))))
        return;
    file->unseen_s = 0;
    /* A file that is opened for each line reaches its server at once, and so must its range. */
    if (descriptors[fd].is_fresh && file->is_on_network)
        journal_sync_amendable();
    descriptors[fd].is_fresh = false;
}

/* What a file has gained within a second is taken for the program's own, as with `date >>log`. */
void follow_claim_unseen(void)
{
    char head[64];
    struct stat status;
    for (struct row *row = NULL; !files_are_repeated() && (row = table_next(&active, row));) {
        struct file *file = row->value;
        int fd = file->has_ranges && file->is_changed && time(NULL) - file->unseen_s <= 1
                     ? open(row->path, O_RDONLY | O_CLOEXEC)
                     : -1;
        ssize_t size =
            fd >= 0 && fstat(fd, &status) == 0 ? pread(fd, head, sizeof head, file->noted) : 0;
        if (size > 0)
            appends_add(&file->appended, row->path, file->noted, status.st_size, head,
                        (size_t)size);
        if (fd >= 0)
            close(fd);
    }
}

/* Returns whether the stream still holds all that the newest entry stands for. */
static bool is_unwritten(int fd, const struct row *row)
{
    const struct file *file = row->value;
    for (int other = 0; other < descriptor_end; other++)
        if (other != fd && descriptors[other].row == row)
            return false;
    return descriptors[fd].appends && !file->has_ranges && file->begun_ns > 0 &&
           file->begun_ns == journal_newest_time_ns() && lseek(fd, 0, SEEK_CUR) == file->noted;
}

/* Another rank's record could hold the file's length, so this needs a task with one rank. */
bool follow_claim_buffer(int fd)
{
    static struct table claimed;
    char head[64];
    struct stat status;
    bool may_claim = files.ranks == 1 && files.phase == FILES_FOLLOWING;
    struct row *row = may_claim ? row_of(fd, &status) : NULL;
    size_t count = row && is_unwritten(fd, row) ? __fpending(descriptors[fd].stream) : 0;
    struct appended *newest = count > 0 ? table_make(&claimed, row->path, sizeof *newest) : NULL;
    if (!newest)
        return true;
    if (fflush(descriptors[fd].stream) != 0)
        return false;
    struct file *file = row->value;
    int64_t to = lseek(fd, 0, SEEK_CUR), from = to - (int64_t)count;
    int in = open(row->path, O_RDONLY | O_CLOEXEC);
    if (in < 0)
        return true;
    ssize_t size = pread(in, head, count < sizeof head ? count : sizeof head, from);
    close(in);
    if (size <= 0)
        return true;
    journal_retract();
    if (file->is_new)
        add_create(row->path, true);
    if (((from > 0 && appends_extend(newest, from, to)) ||
         appends_add(newest, row->path, from, to, head, (size_t)size)) &&
        file->is_on_network)
        journal_sync_amendable();
    stamps_leave(row->path, fd);
    follow_removed(row->path);
    return true;
}

void follow_duplicated(int from, int to)
{
    const char *path = follow_path(from);
    if (path && from != to)
        follow_opened(to, path, family_is_child() && follow_is_changed(from), false);
}

void follow_write(int fd, int64_t offset, int64_t length)
{
    struct stat status;
    struct row *row = descriptors[fd].row;
    const struct file *file = row ? row->value : NULL;
    bool appends = descriptors[fd].appends && length != INT64_MAX;
    if (file && !(appends && file->has_ranges) && !stamps_is_held(row->path) && row_of(fd, &status))
        hold(row->path, true);
    if (!file || (file->is_changed && (appends || file->exposed == 0)))
        return;
    if (offset < 0 && (offset = lseek(fd, 0, SEEK_CUR)) < 0) {
        descriptors[fd].row = NULL;
        return;
    }
    struct range range = {offset, length < INT64_MAX - offset ? offset + length : INT64_MAX};
    /* fstat comes last, since NFS sends all written bytes to its server for it. */
    if ((file->is_changed && is_saved(file, range)) || !row_of(fd, &status))
        return;
    if (!appends)
        end_ranges(row, &status);
    begin_change(row, &status);
    if (!appends)
        preserve(row, fd, range);
}

void follow_stream_moved(int fd, int64_t offset)
{
    if (!follow_may_know(fd))
        return;
    descriptors[fd].may_overwrite = !descriptors[fd].appends;
    follow_write(fd, offset, descriptors[fd].appends ? 0 : INT64_MAX);
}

void follow_remove(const char *path, bool is_replaced, char *aside)
{
    char blob[PATH_MAX];
    struct stat status;
    *aside = '\0';
    if (lstat(path, &status) != 0)
        return;
    if (S_ISDIR(status.st_mode)) {
        journal_add(ENTRY_RMDIR, path, "", status.st_mode & 07777);
        return;
    }
    mirror_look_for_given(path, true);
    if (!is_replaced)
        doubts_settle(path);
    /* A blob has all of an original, so a script may clear a data set without any reading. */
    if (is_replaced || status.st_mtime >= files.task_begin_s - 1)
        hold(path, false);
    if ((!S_ISREG(status.st_mode) && !S_ISLNK(status.st_mode)) ||
        is_new(table_find(&active, path), &status) ||
        !kept_name(blob, kept_since(path, &status), &status) ||
        !journal_add(ENTRY_MOVE, path, blob, 0))
        return;
    /* Readers of a file that is replaced expect to find the old or the new one at any time. */
    bool is_small = status.st_size <= (is_replaced ? RENAMED_BYTES : 0);
    if ((is_replaced && link(path, blob) == 0) || (is_small && path_copy(path, blob)))
        return;
    if (rename(path, blob) == 0)
        path_join(aside, blob, "");
    else if (errno == EXDEV && !mirror_lend(path, blob) &&
             (status.st_size > KEPT_MOST_COPIED || !path_copy(path, blob)))
        files_warn(path, "is removed or replaced, and is too large to copy to the file system of "
                         "the run directory: a restart does not bring it back");
}

void follow_release(int fd, bool closes)
{
    struct stat status;
    const struct row *row = descriptors[fd].row;
    if (!row || files_are_repeated() || !stamps_is_held(row->path) || !row_of(fd, &status) ||
        (!closes && (is_unseen(fd) || descriptors[fd].is_mapped)))
        return;
    for (int other = 0; other < descriptor_end; other++)
        if (other != fd && descriptors[other].row == row && row_of(other, &status))
            return;
    stamps_leave(row->path, fd);
}

void follow_settle(const char *path)
{
    if (!files_are_repeated() && !follow_has_open(path))
        stamps_leave(path, -1);
}

void follow_removed(const char *path)
{
    struct row *row = table_find(&active, path);
    for (int fd = 0; row && fd < descriptor_end; fd++)
        if (descriptors[fd].row == row)
            descriptors[fd].row = NULL;
    table_remove(&active, row);
}

void follow_renamed(const char *from, const char *to, bool is_directory)
{
    follow_removed(to);
    written_renamed(from, to, is_directory);
    if (is_directory) {
        table_rename(&active, from, to);
        stamps_rename_directory(from, to);
    } else
        table_rename_one(&active, table_find(&active, from), to);
}

/* HDF5, netCDF and compressors keep a part of an open file in memory, which no copy holds. */
static bool is_opaque(int fd, const char *path)
{
    char head[4];
    if (path_is(path, PATH_COMPRESSED))
        return true;
    if (pread(fd, head, sizeof head, 0) == sizeof head)
        return !memcmp(head, "\211HDF", 4) || (!memcmp(head, "CDF", 3) && head[3] <= 5);
    return path_is(path, PATH_HDF5);
}

/* NumPy maps its inputs for writing by default. Such files are kept only within a small budget,
 * until their times show that they change. */
static void expose_mapping(int fd)
{
    struct stat status;
    struct row *row = row_of(fd, &status);
    if (!row)
        return;
    struct file *file = row->value;
    bool is_small = status.st_size <= KEPT_MOST_COPIED;
    bool has_changed =
        file->mapped.tv_sec > 0 && memcmp(&file->mapped, &status.st_mtim, sizeof file->mapped) != 0;
    if (has_changed && !file->is_map_kept && is_small)
        doubts_risk(row->path, "is one of many files that are mapped for writing, so a restart may "
                               "not put it back: map inputs only for reading");
    if (files.phase == FILES_FOLLOWING)
        file->mapped = status.st_mtim;
    file->is_map_written |= has_changed;
    file->is_map_kept =
        file->is_map_written || (is_small && (mapped_bytes += status.st_size) <= KEPT_MOST_COPIED);
    if (file->is_map_kept)
        follow_write(fd, 0, INT64_MAX);
}

void follow_mapped(int fd)
{
    if (!follow_may_know(fd))
        return;
    struct file *file = descriptors[fd].row->value;
    struct stat status;
    descriptors[fd].is_mapped = true;
    file->is_map_written |= file->is_changed && !file->is_map_kept && fstat(fd, &status) == 0 &&
                            status.st_size <= KEPT_MOST_COPIED;
    if (!files_are_repeated())
        expose_mapping(fd);
}

void follow_vouch(int fd)
{
    if (follow_may_know(fd))
        descriptors[fd].is_vouched = true;
}

bool follow_is_vouched(const char *path)
{
    const struct row *row = table_find(&active, path);
    for (int fd = 0; row && fd < descriptor_end; fd++)
        if (descriptors[fd].row == row && descriptors[fd].is_vouched)
            return true;
    return false;
}

bool follow_is_plain_output(int fd)
{
    return follow_path(fd) && follow_is_changed(fd) && !descriptors[fd].is_vouched &&
           !descriptors[fd].is_mapped;
}

static bool is_other_thread(pid_t thread)
{
    return thread > 0 && thread != syscall(SYS_gettid) &&
           syscall(SYS_tgkill, files.pid, thread, 0) == 0;
}

static void note_descriptor(int fd, struct bytes *record)
{
    struct stat status;
    struct row *row = row_of(fd, &status);
    if (!row)
        return;
    struct file *file = row->value;
    file->is_used = true;
    if (!file->is_changed)
        return;
    if (files.job.is_on && file->host && status.st_nlink == 0)
        follow_note_doubt(record, row->path,
                          "was removed from the node's disk, as at the end of a grace time: "
                          "the outputs there lack the last steps");
    /* A copy must not count while the file's bytes would be lost with this host. */
    if (file->is_on_network && memcmp(&file->synced, &status.st_mtim, sizeof file->synced) != 0 &&
        fdatasync(fd) == 0)
        file->synced = status.st_mtim;
    char end[STAMP_BYTES] = "";
    int64_t position = lseek(fd, 0, SEEK_CUR);
    if (position > 0 && position == status.st_size && !descriptors[fd].appends &&
        !descriptors[fd].is_vouched && !descriptors[fd].is_mapped)
        stamp_take_end(row->path, position, end);
    struct entry_head head = entry_head(ENTRY_POSITION, position);
    head.host = file->host;
    entry_encode(record, head, row->path, end);
    if (!descriptors[fd].appends && is_other_thread(descriptors[fd].thread))
        follow_note_doubt(record, row->path, FOLLOW_UNFINISHED("another thread"));
    if (descriptors[fd].doubt)
        follow_note_doubt(record, row->path, descriptors[fd].doubt);
    if (descriptors[fd].is_vouched || !is_opaque(fd, row->path))
        return;
    entry_encode(record, entry_head(ENTRY_OPAQUE, 0), row->path, "");
    follow_note_doubt(record, row->path,
                      "stays open from step to step in HDF5, netCDF or a compressor, so a "
                      "restart cannot put it back: close it after each write");
}

void follow_end_setup(void)
{
    stamps_leave_all(follow_has_open);
    for (struct row *row = table_next(&active, NULL), *next; row; row = next) {
        next = table_next(&active, row);
        if (!is_open(row))
            follow_removed(row->path);
        else if (((const struct file *)row->value)->is_changed)
            journal_add(ENTRY_OUTPUT, row->path, "", 0);
    }
}

void follow_pass_waypoint(void)
{
    struct stat status;
    for (struct row *row = table_next(&active, NULL), *next; row; row = next) {
        next = table_next(&active, row);
        if (is_open(row))
            continue;
        /* The mirror would have learned of the file's last bytes from the next record. */
        if (files.job.is_on && ((const struct file *)row->value)->is_changed)
            mirror_add(row->path, 0);
        follow_removed(row->path);
    }
    for (int fd = 0; fd < descriptor_end; fd++)
        if (row_of(fd, &status) && (fcntl(fd, F_GETFL) & O_ACCMODE) == O_WRONLY)
            journal_add_amendable(ENTRY_SIZE, descriptors[fd].row->path, "", status.st_size,
                                  &(struct journal_place){0});
}

static bool may_have_ranges(const struct row *row)
{
    for (int fd = 0; fd < descriptor_end; fd++)
        if (descriptors[fd].row == row && !allows_ranges(fd))
            return false;
    return files.is_script;
}

void follow_note(struct bytes *record)
{
    mapped_bytes = 0;
    stamps_leave_all(follow_has_open);
    for (int fd = 0; fd < descriptor_end; fd++)
        note_descriptor(fd, record);
    for (struct row *row = table_next(&active, NULL), *next; row; row = next) {
        struct file *file = row->value;
        struct stat status;
        next = table_next(&active, row);
        /* Another task may be rewriting a table, so its present length says nothing. */
        if (!file->is_used || (stamps_has_left_table(row->path) && !is_open(row)) ||
            stat(row->path, &status) != 0 || status.st_ino != file->inode) {
            follow_removed(row->path);
            continue;
        }
        file->is_used = false;
        file->has_ranges = may_have_ranges(row);
        if (!file->is_changed)
            continue;
        struct entry_head head = entry_head(ENTRY_LENGTH, status.st_size);
        head.host = file->host;
        entry_encode(record, head, row->path, file->has_ranges ? APPENDS_ONLY : "");
        expose(file, status.st_size);
    }
    /* A stream that reads has to move before it writes. Any other may go on writing unseen. */
    for (int fd = 0; fd < descriptor_end; fd++)
        if (follow_stream(fd) && descriptors[fd].may_overwrite && !__freading(follow_stream(fd)))
            follow_write(fd, -1, INT64_MAX);
        else if (descriptors[fd].is_mapped)
            expose_mapping(fd);
}

void follow_forget_changes(void)
{
    for (struct row *row = NULL; (row = table_next(&active, row));) {
        struct file *file = row->value;
        file->is_changed = file->is_new = false;
    }
}
