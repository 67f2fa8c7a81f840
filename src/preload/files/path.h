/* path.h - absolute paths as text, and small operations on files. Buffers have PATH_MAX bytes.
 * A function that returns false has set errno. */
#ifndef FILES_PATH_H
#define FILES_PATH_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <time.h>

#include "base/write_all.h"

#include "base/file_facts.h"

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

/* A *node* is a named pipe or a socket: a name at which processes meet, without bytes. */
bool is_node(mode_t mode);
bool path_exists(const char *path);
bool path_is_directory(const char *path);
bool path_make_parents(const char *path);
void path_remove_tree(const char *path);

/* Copies `length` bytes, or up to the end of `from`. The descriptors' positions stay. */
bool copy_range(int from, int64_t from_offset, int to, int64_t to_offset, int64_t length);
/* Copies a file with its mode and times, a symbolic link, or a node. `to` appears whole or not at
 * all. */
bool path_copy(const char *from, const char *to);
/* Renames, or copies and removes between file systems. */
bool path_move(const char *from, const char *to);

/* Visits the path, and the entries of each directory for which `visit` returns true. */
void path_walk(const char *path,
               bool (*visit)(void *context, const char *path, const struct stat *status, int depth),
               void *context);
/* Trainers rotate their checkpoints by the times of the directories. One that has come back must
 * not count as the newest, so it gets the time of a file in it. */
void path_date_directory(const char *path);

/* Opens a file of the program for reading. Closing a descriptor would release the program's locks
 * on the file, so the second call then keeps it for the next time. That call accepts -1. */
int path_open_unnoticed(const char *path);
void path_close_unnoticed(int fd);

/* A symbolic link stores a number atomically, and the first one stays. A missing one reads as -1.
 */
bool path_mark_number(const char *path, int64_t number);
int64_t path_read_number(const char *path);

int64_t time_ns(struct timespec time);
int64_t read_clock_ns(clockid_t clock);
/* Compares the sizes, and the times of the last changes. */
bool have_same_stamp(const struct stat *one, const struct stat *other);

#endif
