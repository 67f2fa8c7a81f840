/* kept.h - RUN/files/kept: the blobs of what the program has overwritten or removed.
 *
 * A blob's name says since when its bytes existed, and after which note they were lost. It ends
 * with the note after which they were written, if that is known. Rank 0 removes the blobs that no
 * copy, checkpoint or waypoint needs. A version that no note has seen goes with its last waypoint.
 */
#ifndef FILES_KEPT_H
#define FILES_KEPT_H

#include "preload/files/process.h"

enum {
    KEPT_MOST_COPIED = 64 << 20, /* bytes of one file between two notes */
    KEPT_ORIGINAL = -1           /* as a time: before the task began */
};

/* Returns the time since which the file has existed, 0 if that is unknown, or KEPT_ORIGINAL. */
int64_t kept_since(const char *path, const struct stat *status);
/* Call this once no earlier note needs the file's bytes: it is new, or a blob has all of them. */
void kept_add_birth(const struct stat *status);
/* Makes up the path of a new blob. `whole` is the file if the blob gets all of it, or else NULL. */
bool kept_name(char *blob, int64_t since_s, const struct stat *whole);
/* Copies a range of the open file to a new blob. */
bool kept_copy(int fd, int64_t offset, int64_t length, const char *blob);
/* The next note needs the files as they were at this time, which lies behind the note of `step`. */
void kept_add_waypoint(int64_t step, int64_t passed_ns);
void kept_pass_waypoint(int64_t passed_ns);
/* No later note needs the waypoints that this process has passed after that time. */
void kept_drop_waypoints(int64_t passed_ns);
/* Each rank calls this at each note, and at its end. */
void kept_note(void);
void kept_end(void);
/* For the launcher of a complete task: leaves only what its checkpoints need. */
void kept_prune_complete(void);
/* Removes the oldest blobs, until they have freed so many bytes. Returns whether any is gone. */
bool kept_free(int64_t bytes);

#endif
