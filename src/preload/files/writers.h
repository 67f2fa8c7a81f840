/* writers.h - a rollback undoes only the task's own writes. The stamps in the history (stamps.h)
 * tell where somebody else has written, and the entries before such a write are left out.
 *
 * A file is *shared* if others have written it between two changes of one start. They may be at it
 * right now, under a lock that locks.h does not know, so a rollback never touches that file. The
 * exception is a shared file that the failure has left empty. The caller holds the lock. */
#ifndef FILES_WRITERS_H
#define FILES_WRITERS_H

#include "preload/files/journal.h"
#include "preload/files/table.h"

struct writers {
    const struct entries *history;
    size_t note_index; /* of the first entry behind the note */
    bool gives_back;   /* The entries to undo are those of failed restores. */
    struct table files, versions, touched;
    const char *newer_output; /* somebody else has replaced it, and the task would write over it */
};

/* Fills in the rest of `writers` from the entries that `is_own` accepts, and from the files as they
 * are now. Returns false if memory is short. */
bool writers_find(struct writers *writers,
                  bool (*is_own)(const void *context, const struct entry *entry),
                  const void *context);
/* The same for a record's ENTRY_POSITION. `has_only_grown` holds if the task has kept the bytes
 * that the note has seen. */
bool writers_check_open(struct writers *writers, const struct entry *position, bool has_only_grown);

/* Call this right before undoing an entry of the history, or before cutting a file to an
 * ENTRY_LENGTH of a record. Names the file if it returns false. */
bool writers_allow(struct writers *writers, const struct entry *entry);
/* Stamps the files that the rollback has changed, except those that `records` has as open. */
void writers_end(struct writers *writers, const struct entries *records);
void writers_free(struct writers *writers);

/* onward itself has brought this file back, after a job script had changed it. */
void writers_adopt(const char *path);
/* Returns whether this process has left an open file of the note to somebody else. */
bool writers_has_left(const char *path);

#endif
