/* undo.h - undoes single entries. An entry whose operation never happened changes nothing.
 * Bytes that leave a user's file go to RUN/files/START/cut. */
#ifndef FILES_UNDO_H
#define FILES_UNDO_H

#include "preload/files/journal.h"
#include "preload/files/table.h"

/* `lost` collects the files that are not as they should be, with the reasons. An older entry may
 * still make up for that. Returns false, with errno, if the run directory cannot be written. */
bool undo_entry(const struct entry *entry, struct table *lost);
/* Cuts a file to `length` bytes, if it has more. */
bool undo_growth(const char *path, int64_t length, struct table *lost);
/* Keeps bytes of an open file that are about to be lost. */
bool undo_save(int fd, const char *path, int64_t offset, int64_t length);
/* Moves a file to the run directory. */
bool undo_file(const char *path, struct table *lost);

/* Reads the file's first bytes through the program's own descriptor: closing another descriptor
 * would release the program's locks. */
bool is_database(int fd);
bool is_database_at(const char *path);

#endif
