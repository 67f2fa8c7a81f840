/* path.h - absolute paths as text, and small operations on files. Buffers have PATH_MAX bytes.
 * A function that returns false has set errno. */
#ifndef FILES_PATH_H
#define FILES_PATH_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

bool path_format(char *path, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool path_join(char *path, const char *head, const char *tail);
/* Returns the rest of `path` behind `directory`, which is "" or begins with a slash. Returns NULL
 * if the path lies elsewhere, or if `directory` is "". */
const char *path_below(const char *path, const char *directory);
/* Replaces the directory `from` at the head of `path` by `to`. Returns whether it has. */
bool path_rebase(char *path, const char *from, const char *to);
/* Removes the last name. Returns false, and leaves "", if only the root is left. */
bool path_go_up(char *path);
const char *path_name(const char *path);
/* As realpath, but the last names need not exist. */
bool path_resolve(const char *given, char *path);
bool path_read_link(const char *link, char *target);
bool path_of_descriptor(int fd, char *path);

bool path_exists(const char *path);
bool path_make_parents(const char *path);
void path_remove_tree(const char *path);

bool write_all(int fd, const void *bytes, size_t size);
/* Copies `length` bytes, or up to the end of `from`. The descriptors' positions stay. */
bool copy_range(int from, int64_t from_offset, int to, int64_t to_offset, int64_t length);
/* Copies a file with its mode and times, or a symbolic link. `to` appears whole or not at all. */
bool path_copy(const char *from, const char *to);
/* Renames, or copies and removes between file systems. */
bool path_move(const char *from, const char *to);

/* Returns whether the file system keeps writes in this host's memory until they are synced, where
 * other hosts would miss them. */
bool is_network_file_system(long type);

#endif
