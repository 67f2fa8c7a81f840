/* appends.h - files that other tasks may append to as well. The caller holds the lock.
 *
 * While a process only appends to a file, its journal has the *ranges* of its own bytes: an
 * ENTRY_APPEND for each run of them between two notes. A rollback takes these ranges out of the
 * file, and ignores the file's length. A range has a checksum of its first bytes, because another
 * task's rollback may have moved it. */
#ifndef FILES_APPENDS_H
#define FILES_APPENDS_H

#include "preload/files/journal.h"
#include "preload/files/table.h"

/* As `other` of an ENTRY_LENGTH, this says that the ranges count. */
#define APPENDS_ONLY "+"

/* The newest range of one file. */
struct appended {
    struct journal_place place;
    int64_t to, step;
};

/* These return whether the journal has the bytes. The first only lets the newest range grow. */
bool appends_extend(struct appended *newest, int64_t from, int64_t to);
bool appends_add(struct appended *newest, const char *path, int64_t from, int64_t to,
                 const void *bytes, size_t size);

/* A rollback collects the ranges of each file. It cuts them before it undoes another entry of that
 * file, and at its end. A cut frees the file's row. Both return false, with errno, as undo_entry
 * does. */
bool appends_collect(struct table *ranges, const struct entry *entry);
bool appends_cut(struct table *ranges, struct row *row, struct table *lost);

#endif
