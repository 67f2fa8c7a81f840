/* follow.h - follows the program's changes to real files. The caller holds the lock, and paths are
 * canonical. No failure here keeps the program from its operation: it becomes a warning.
 *
 * A file is *active* while it is open for writing, and until the note after its last use. A record
 * has the lengths of the active files. Any other file gets an ENTRY_LENGTH before it changes. */
#ifndef FILES_FOLLOW_H
#define FILES_FOLLOW_H

#include <stdio.h>

#include "preload/files/journal.h"

enum { FOLLOW_DESCRIPTORS = 1 << 16 };

#define FOLLOW_UNFINISHED(writer)                                                                  \
    "is being written by " writer                                                                  \
    " while onward copies the state, so a restart from that copy leaves it "                       \
    "unfinished: wait for the writer before the next step"

/* Descriptors that are opened while this is set are those of the setup. */
extern bool follow_is_arriving;

/* Returns whether the descriptor may be one of an active file. Needs no lock. */
bool follow_may_know(int fd);
/* The same, and it appends for a script. */
bool follow_may_append(int fd);
/* Returns whether this process has the file open for writing. */
bool follow_has_open(const char *path);
/* Returns a number above all such descriptors. Needs no lock. */
int follow_descriptor_end(void);
/* Returns the path of the descriptor's active file, or NULL. */
const char *follow_path(int fd);
/* Warns of the descriptor's file if the task has written to it. With `is_doubt`, so does each note
 * while the file is open, by the next call; `text` has to last. Takes the lock itself. */
void follow_warn(int fd, const char *text, bool is_doubt);
/* Warns of the file. A restore of this record makes that a doubt (doubts.h). */
void follow_note_doubt(struct bytes *record, const char *path, const char *reason);
/* Returns whether the task has written to the descriptor's file. */
bool follow_is_changed(int fd);
/* The stream of stdio that has the descriptor, if a wrapper has opened it. */
FILE *follow_stream(int fd);
void follow_set_stream(int fd, FILE *stream);
/* Call this before that stream closes. If it was opened only to append its buffer, as for a row in
 * a table of several jobs, those bytes become a range (appends.h). Returns false, with errno, if
 * they cannot be written. */
bool follow_claim_buffer(int fd);

/* Call these before the operation. The first two return whether they have written an entry, which
 * a failure of the operation has to retract. */
bool follow_create(const char *path);
bool follow_open(const char *path, int flags);
void follow_truncate(const char *path, int64_t length);
/* `offset` is -1 for the descriptor's position. `length` is INT64_MAX for all up to the end. */
void follow_write(int fd, int64_t offset, int64_t length);
/* Tells written.h of a write at `offset`, in any phase. */
void follow_overwrites(int fd, int64_t offset);
/* stdio may write from `offset` on, without a call of a wrapper. */
void follow_stream_moved(int fd, int64_t offset);
/* Keeps a file that is about to be removed or replaced. If the file has left its place for that,
 * `aside` is its blob, and otherwise "". A file that is replaced stays in place if it can. */
void follow_remove(const char *path, bool is_replaced, char *aside);

/* The descriptor is about to be closed, or else to lose its lock. */
void follow_release(int fd, bool closes);
/* Call this after an operation on the path, whatever its result. */
void follow_settle(const char *path);

/* Call these after the operation has succeeded. */
void follow_opened(int fd, const char *path, bool is_changed, bool is_created);
void follow_appended(int fd, int64_t count, const void *bytes, size_t size);
void follow_duplicated(int from, int to);
void follow_removed(const char *path);
void follow_renamed(const char *from, const char *to, bool is_directory);

/* The descriptor's file is mapped, so any of its bytes may change unseen after each note. */
void follow_mapped(int fd);
/* The caller brings the library that has this descriptor back itself. */
void follow_vouch(int fd);
bool follow_is_vouched(const char *path);
bool follow_is_plain_output(int fd);
/* An executed program ends, and may have appended through stdio. */
void follow_claim_unseen(void);
/* A script's first setup ends. Any later change of a file gets an entry. */
void follow_end_setup(void);
/* The next change of each closed file gets an entry, and the journal gets the sizes of open logs.
 */
void follow_pass_waypoint(void);

/* Adds the active files to a record. */
void follow_note(struct bytes *record);
/* Treats all active files as unchanged. For a process that makes no notes, or has arrived. */
void follow_forget_changes(void);

#endif
