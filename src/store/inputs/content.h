/* content.h - describes the contents of a file by keys of a JSON object:
 *     size     in bytes
 *     time     of the last change, in nanoseconds
 *     samples  a checksum of evenly spaced pieces
 *     sum      a checksum of all bytes; absent for a file that was too large to read */
#ifndef STORE_INPUTS_CONTENT_H
#define STORE_INPUTS_CONTENT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* Sets the keys, and returns the number of bytes that were summed. A file of more than most_bytes
 * gets no sum. Anything but a readable regular file gets no keys. */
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

/* Returns whether a regular file is at path that is not the described one. A small file that was
 * only touched gets its new time into the entry. */
bool content_was_written(json_t *entry, const char *path);

#endif
