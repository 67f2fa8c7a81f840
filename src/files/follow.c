/* follow.c - see follow.h. */
#include "files/follow.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "files/alias.h"
#include "files/kept.h"
#include "files/table.h"
#include "files/written.h"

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
    uint64_t host;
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
    bool appends;
    bool may_overwrite; /* stdio has it, and has stood before the file's end */
};

static struct table active;
static struct descriptor descriptors[FOLLOW_DESCRIPTORS];
static atomic_int descriptor_end;

bool follow_may_know(int fd)
{
    return fd >= 0 && fd < FOLLOW_DESCRIPTORS && descriptors[fd].row;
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

void follow_warn(int fd, const char *text)
{
    files_lock();
    const char *path = follow_path(fd);
    if (path && follow_is_changed(fd))
        files_warn(path, "%s", text);
    files_unlock();
}

FILE *follow_stream(int fd)
{
    return follow_may_know(fd) ? descriptors[fd].stream : NULL;
}

void follow_set_stream(int fd, FILE *stream)
{
    if (follow_may_know(fd))
        descriptors[fd].stream = stream;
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
        files_warn(path, "cannot be put back after a failure: out of memory");
        return NULL;
    }
    struct file *file = row->value;
    if (file->inode != status->st_ino) /* The file is new here, or another rank has replaced it. */
        *file = (struct file){.inode = status->st_ino,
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
    file->saved_bytes = 0;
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
    journal_add(ENTRY_LENGTH, row->path, "", status->st_size);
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
    if (is_saved(file, range))
        return;
    range.from -= range.from % BLOCK_BYTES;
    bool is_rest = range.to >= file->exposed - BLOCK_BYTES || file->saved_count == MOST_RANGES ||
                   file->exposed - range.from <= SMALL_BYTES;
    range.to = is_rest ? file->exposed : range.to + BLOCK_BYTES - 1 - (range.to - 1) % BLOCK_BYTES;
    bool is_whole = range.from == 0 && range.to == file->noted && file->saved_bytes == 0;
    bool is_readable = fd >= 0 && (fcntl(fd, F_GETFL) & (O_ACCMODE | O_DIRECT)) == O_RDWR;
    int in = is_readable ? fd : open(row->path, O_RDONLY | O_CLOEXEC);
    bool is_kept = in >= 0 && file->saved_bytes <= KEPT_MOST_COPIED &&
                   kept_name(blob, file->since_s) &&
                   kept_copy(in, range.from, range.to - range.from, blob);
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
}

bool follow_create(const char *path)
{
    char shape[NAME_MAX + 1] = "";
    if (files.phase == FILES_FIRST_SETUP)
        alias_shape(path, shape);
    return journal_add(ENTRY_CREATE, path, shape, 0);
}

static bool is_open(const struct row *row)
{
    struct stat status;
    for (int fd = 0; row && fd < descriptor_end; fd++)
        if (descriptors[fd].row == row && row_of(fd, &status))
            return true;
    return false;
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
    if (status->st_size <= RENAMED_BYTES || status->st_nlink != 1 || status->st_uid != geteuid() ||
        status->st_dev != files.run_device || access(path, W_OK) != 0 || is_new(row, status) ||
        is_open(row) || !kept_name(blob, kept_since(path, status)) ||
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
    begin_change(row, &status);
    preserve(row, -1, (struct range){length, INT64_MAX});
}

bool follow_open(const char *path, int flags)
{
    struct stat status;
    if (lstat(path, &status) != 0)
        return errno == ENOENT && (flags & O_CREAT) && follow_create(path);
    bool fails = (flags & O_CREAT) && (flags & O_EXCL);
    if (S_ISREG(status.st_mode) && (flags & O_TRUNC) && !fails && access(path, W_OK) == 0 &&
        !renew(path, &status))
        follow_truncate(path, 0);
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
    written_add(path, status.st_size, is_created);
    if (is_created || (is_changed && files_are_repeated())) {
        expose(file, 0);
        file->is_changed = file->is_new = true;
        file->since_s = time(NULL);
    } else if (is_changed)
        begin_change(row, &status);
    if (fd >= FOLLOW_DESCRIPTORS) {
        files_warn(path, "may not be put back after a failure: its descriptor %d is too high", fd);
        return;
    }
    descriptors[fd].stream = NULL;
    descriptors[fd].may_overwrite = false;
    descriptors[fd].device = status.st_dev;
    descriptors[fd].inode = status.st_ino;
    descriptors[fd].appends = fcntl(fd, F_GETFL) & O_APPEND;
    descriptors[fd].row = row;
    descriptor_end = fd < descriptor_end ? descriptor_end : fd + 1;
}

void follow_duplicated(int from, int to)
{
    const char *path = follow_path(from);
    if (path && from != to)
        follow_opened(to, path, false, false);
}

void follow_write(int fd, int64_t offset, int64_t length)
{
    struct stat status;
    struct row *row = descriptors[fd].row;
    const struct file *file = row ? row->value : NULL;
    bool appends = descriptors[fd].appends && length != INT64_MAX;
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
    if ((!S_ISREG(status.st_mode) && !S_ISLNK(status.st_mode)) ||
        is_new(table_find(&active, path), &status) || !kept_name(blob, kept_since(path, &status)) ||
        !journal_add(ENTRY_MOVE, path, blob, 0))
        return;
    /* Readers of a file that is replaced expect to find the old or the new one at any time. */
    bool is_small = status.st_size <= (is_replaced ? RENAMED_BYTES : 0);
    if ((is_replaced && link(path, blob) == 0) || (is_small && path_copy(path, blob)))
        return;
    if (rename(path, blob) == 0)
        path_join(aside, blob, "");
    else if (errno == EXDEV && (status.st_size > KEPT_MOST_COPIED || !path_copy(path, blob)))
        files_warn(path, "is removed or replaced, and is too large to copy to the file system of "
                         "the run directory: a restart does not bring it back");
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
    if (is_directory)
        table_rename(&active, from, to);
    else
        table_rename_one(&active, table_find(&active, from), to);
}

/* HDF5, netCDF and compressors keep a part of an open file in memory, which no copy holds. */
static bool is_opaque(int fd, const char *path)
{
    char head[4];
    if (fnmatch("*.@(gz|bz2|xz|zst|zip)", path, FNM_EXTMATCH) == 0)
        return true;
    if (pread(fd, head, sizeof head, 0) == sizeof head)
        return !memcmp(head, "\211HDF", 4) || (!memcmp(head, "CDF", 3) && head[3] <= 5);
    return fnmatch("*.@(h5|hdf5|nc)", path, FNM_EXTMATCH) == 0;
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
    /* A copy must not count while the file's bytes would be lost with this host. */
    if (file->is_on_network && memcmp(&file->synced, &status.st_mtim, sizeof file->synced) != 0 &&
        fdatasync(fd) == 0)
        file->synced = status.st_mtim;
    entry_encode(record, entry_head(ENTRY_POSITION, lseek(fd, 0, SEEK_CUR)), row->path, "");
    if (!is_opaque(fd, row->path))
        return;
    entry_encode(record, entry_head(ENTRY_OPAQUE, 0), row->path, "");
    files_warn(row->path, "stays open from step to step in HDF5, netCDF or a compressor, so a "
                          "restart cannot put it back: close it after each write");
}

void follow_note(struct bytes *record)
{
    for (int fd = 0; fd < descriptor_end; fd++)
        note_descriptor(fd, record);
    for (struct row *row = table_next(&active, NULL), *next; row; row = next) {
        struct file *file = row->value;
        struct stat status;
        next = table_next(&active, row);
        if (!file->is_used || stat(row->path, &status) != 0 || status.st_ino != file->inode) {
            follow_removed(row->path);
            continue;
        }
        file->is_used = false;
        if (!file->is_changed)
            continue;
        struct entry_head head = entry_head(ENTRY_LENGTH, status.st_size);
        head.host = file->host;
        entry_encode(record, head, row->path, "");
        expose(file, status.st_size);
    }
    /* A stream that reads has to move before it writes. Any other may go on writing unseen. */
    for (int fd = 0; fd < descriptor_end; fd++)
        if (follow_stream(fd) && descriptors[fd].may_overwrite && !__freading(follow_stream(fd)))
            follow_write(fd, -1, INT64_MAX);
}

void follow_forget_changes(void)
{
    for (struct row *row = NULL; (row = table_next(&active, row));) {
        struct file *file = row->value;
        file->is_changed = file->is_new = false;
    }
}
