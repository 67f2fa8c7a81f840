/* kept.h - RUN/files/kept: the blobs of what the program has overwritten or removed.
 *
 * A blob's name says since when its bytes existed, and after which note they were lost. Rank 0
 * removes the blobs that no copy, checkpoint or waypoint needs. */
#ifndef FILES_KEPT_H
#define FILES_KEPT_H

#include "preload/files/process.h"

enum {
    KEPT_MOST_COPIED = 64 << 20, /* bytes of one file between two notes */
    KEPT_ORIGINAL = -1           /* as a time: before the task began */
};

/* Returns the time since which the file has existed, 0 if that is unknown, or KEPT_ORIGINAL. */
int64_t kept_since(const char *path, const struct stat *status);
/* Makes up the path of a new blob. */
bool kept_name(char *blob, int64_t since_s);
/* Copies a range of the open file to a new blob. */
bool kept_copy(int fd, int64_t offset, int64_t length, const char *blob);
/* The next note needs the files as they were at this time, which lies behind the note of `step`. */
void kept_add_waypoint(int64_t step, int64_t passed_ns);
/* Rank 0 calls this at each note. */
void kept_prune(void);

#endif
