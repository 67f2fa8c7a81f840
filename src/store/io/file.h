/* file.h - file system helpers: paths, complete reads and writes, atomic replacement.
 *
 * To write a file atomically, call file_temporary, write, and call file_finish.
 * Only their owner may write new files and directories, whatever the umask allows.
 * base/private_mode.h says who may read them.
 * ENOSPC and EDQUOT give ONWARD_ERR_NO_SPACE. Other system errors give ONWARD_ERR_IO. */
#ifndef STORE_FILE_H
#define STORE_FILE_H

#include <dirent.h>
#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/error.h"
#include "store/io/fence.h"

/* path = directory/name. ONWARD_ERR_ARGUMENT when it does not fit. */
int file_join(char *path, size_t path_bytes, const char *directory, const char *name,
              struct error *error);

/* Replaces (or makes) a whole file atomically, with sync of file and directory. */
int file_replace(const char *path, const void *bytes, size_t size, struct error *error);
/* Like file_replace, but checks the fence right before the rename. */
int file_replace_fenced(const char *path, const void *bytes, size_t size, const struct fence *fence,
                        struct error *error);

/* Like file_replace_fenced, without syncing. Readers never see a partial file, but a crash of the
 * machine may lose it. */
int file_replace_unsynced(const char *path, const void *bytes, size_t size,
                          const struct fence *fence, struct error *error);

/* Makes earlier renames and removals in this directory durable. */
int file_sync_directory(const char *path, struct error *error);

/* Works like mkdir -p, and syncs the parent of each new directory. */
int file_make_directories(const char *path, struct error *error);
/* The same for a directory that the user has named. Only the umask limits who may write there. */
int file_make_user_directories(const char *path, struct error *error);
/* Works like rm -r, and ignores errors. */
void file_remove_tree(const char *path);

/* Returns the disk space that a directory tree takes, or 0 if it does not exist. */
uint64_t file_tree_bytes(const char *path);

/* Clears errno and calls readdir. After a NULL result, errno is 0 at the end of the directory. */
const struct dirent *file_next_entry(DIR *directory);

/* Opens a new file beside `path` for writing, under a name that no other process uses:
 * PATH.tmp-PID-RANDOM, which goes into `temporary`. The caller passes both to file_finish. */
int file_temporary(const char *path, char *temporary, size_t temporary_bytes, int *fd,
                   struct error *error);

/* Returns whether the file is on tmpfs or ramfs. */
bool file_is_in_memory(int fd);

/* Preallocates a large file on a disk, if the file system can. Writes are then faster, and a full
 * disk shows early, as ONWARD_ERR_NO_SPACE. */
int file_reserve(int fd, uint64_t size, const char *path, struct error *error);
/* Syncs a file that any process may have written. Returns ONWARD_ERR_IO if some write-back failed,
 * which the kernel reports only once. A file in memory always succeeds. */
int file_settle(int fd, const char *path, struct error *error);

/* Writes all bytes at `offset`. `path` is used only in error messages. */
int file_write_at(int fd, const void *bytes, size_t size, uint64_t offset, const char *path,
                  struct error *error);

/* Reads exactly `size` bytes at `offset`. A file that is too short gives ONWARD_ERR_CORRUPT. */
int file_read_at(int fd, void *bytes, size_t size, uint64_t offset, const char *path,
                 struct error *error);

/* Opens a file for reading. A missing file gives ONWARD_ERR_NOT_FOUND. */
int file_open(const char *path, int *fd, struct error *error);

/* Like file_open, and sets *size. Anything but a regular file gives ONWARD_ERR_CORRUPT. */
int file_open_plain(const char *path, int *fd, uint64_t *size, struct error *error);

/* Ends the writing of a temporary file, whose result so far is `code`. After ONWARD_OK the file is
 * synced and renamed to `path`, if the fence (may be NULL) allows it. Otherwise the file is
 * removed, and `path` is unchanged. fd is always closed. */
int file_finish(int code, int fd, const char *temporary, const char *path,
                const struct fence *fence, struct error *error);

/* file_temporary and file_finish for a writer that uses stdio. A failed write of the stream is an
 * error of file_stream_finish, so the writer need not check each one. `path` is borrowed. */
struct file_stream {
    FILE *file;
    int fd;
    const char *path;
    char temporary[PATH_MAX + 64];
};
int file_stream_open(struct file_stream *stream, const char *path, struct error *error);
int file_stream_finish(int code, struct file_stream *stream, struct error *error);

/* The directory part of path, "." when it has none. */
int file_parent(char *directory, size_t directory_bytes, const char *path, struct error *error);

/* Writes the current UTC time in RFC 3339 form, with microseconds. `text` needs 40 bytes. */
void time_text(char *text, size_t text_bytes);

/* Maps a whole file for writing; the caller unmaps it. The disk space is reserved first, so that a
 * full disk is an error here and not SIGBUS later. */
int file_map_reserved(int fd, const char *path, char **bytes, size_t *size, struct error *error);

#endif
