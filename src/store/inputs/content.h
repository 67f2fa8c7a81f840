/* content.h - describes the contents of a file by keys of a JSON object:
 *     size     in bytes
 *     time     of the last change, in nanoseconds
 *     samples  a checksum of evenly spaced pieces
 *     sum      a checksum of all bytes; absent for a file that was too large to read
 * content_tree.h does the same for a directory. */
#ifndef STORE_INPUTS_CONTENT_H
#define STORE_INPUTS_CONTENT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

json_int_t content_time(const struct stat *status);

/* Sets the keys, and returns the number of bytes that were summed. A file of more than most_bytes
 * gets no sum. Anything but a readable regular file or a directory gets no keys. */
uint64_t content_describe(json_t *entry, const char *path, uint64_t most_bytes);
void content_forget(json_t *entry);
bool content_is_known(const json_t *entry);

enum content_match {
    CONTENT_SAME,
    CONTENT_OTHER,
    CONTENT_UNSURE /* the samples are equal, the times differ, and a sum is missing */
};
/* Both contents must be known. */
enum content_match content_compare(const json_t *one, const json_t *other);

/* Returns whether a file or directory is at path that is not the described one. Small contents that
 * were only touched get their new time into the entry. The files of a large directory are looked at
 * only if is_last, or if the directory itself has changed. */
bool content_was_written(json_t *entry, const char *path, bool is_last);
/* The number of files that a call of content_was_written asks the file system about. */
int64_t content_watched_files(const json_t *entry);

#endif
