/* stamps.h - the evidence of who has written a file last. The caller holds the lock.
 *
 * A *stamp* describes a file's bytes. The journal gets an ENTRY_FOUND with a stamp before a process
 * changes a file, and an ENTRY_LEFT with another once it has closed or unlocked that file. Between
 * the two the process *holds* the file. writers.h draws the conclusions. */
#ifndef FILES_STAMPS_H
#define FILES_STAMPS_H

#include "preload/files/journal.h"

enum { STAMP_BYTES = 80 };

#define STAMP_MISSING "-"
#define STAMP_FOREIGN "!" /* in an ENTRY_FOUND: a rollback has met somebody else's bytes */

/* Gives "" if the file cannot be read, or is neither a regular one nor a link. */
void stamp_take(const char *path, char stamp[STAMP_BYTES]);
/* Returns whether a file with the stamp `now` has been written since it had the stamp `before`. */
bool stamp_differs(const char *before, const char *now);
/* Returns whether the path has the inode and the time of the stamp. */
bool stamp_has_time_of(const char *stamp, const char *path);
/* Returns the length of the part of a stamp that depends only on the file's bytes. */
int stamp_content_length(const char *stamp);
/* Returns 0 for a stamp without a size. */
int64_t stamp_size(const char *stamp);
/* Describes the last bytes before `end`, for a file that stays open and grows. */
void stamp_take_end(const char *path, int64_t end, char stamp[STAMP_BYTES]);

/* The program opens a file to read it, or only asks for its status. Needs no lock. */
void stamps_look(const char *path, bool opens);
/* The process is about to change the file. `builds_on_it` says that the change keeps what the file
 * has. Returns whether another process may have changed the file since this one has. */
bool stamps_hold(const char *path, bool builds_on_it, bool is_created);
bool stamps_is_held(const char *path);
/* Returns whether the process holds the file, and neither keeps nor has read what that had. */
bool stamps_is_renewed(const char *path);
/* Returns whether the process had read the file before its last change, and holds it no more. */
bool stamps_has_left_table(const char *path);
/* Returns whether the process has removed the file since the note, or moved it away. */
bool stamps_has_removed(const char *path);
/* Does nothing unless the process holds the file. `fd` is a descriptor of it, or -1. */
void stamps_leave(const char *path, int fd);
/* Leaves each file that `stays` does not accept, and forgets the looks. `stays` may be NULL. */
void stamps_leave_all(bool (*stays)(const char *path));
void stamps_rename_directory(const char *from, const char *to);

#endif
