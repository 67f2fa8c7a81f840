/* content_tree.h - describes all files below a directory by the keys of content.h:
 *     files    their number; the only key if there are more than TREE_MOST_FILES, or if the
 *              directory is no data
 *     size     their bytes together
 *     time     a checksum of their names, sizes and times of change
 *     samples  a checksum of their names, sizes and samples
 *     sum      a checksum of their names and all their bytes
 *     top      the directory's own time of change
 * Above TREE_MOST_READ files none is opened: `samples` covers names and sizes, and `sum` is absent.
 * Hidden files and Python's caches do not count. Symbolic links are followed. */
#ifndef STORE_INPUTS_CONTENT_TREE_H
#define STORE_INPUTS_CONTENT_TREE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum { TREE_MOST_READ = 10000, TREE_MOST_FILES = 50000 };

/* A directory is no data if everybody writes to it, as to /tmp, or if it holds the working
 * directory or the run directories. */
bool tree_is_data(const char *path);

/* As content_describe. */
uint64_t tree_describe(json_t *entry, const char *path, uint64_t most_bytes);
/* Sets only files, size, time and top, which needs no file to be opened. */
void tree_glance(json_t *entry, const char *path);

#endif
