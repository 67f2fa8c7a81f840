/* written.h - the files that this process has changed, for onward_files_written. The caller holds
 * the lock, and paths are canonical. */
#ifndef FILES_WRITTEN_H
#define FILES_WRITTEN_H

#include "preload/files/journal.h"

/* The file's bytes from `offset` on are new. Unless `is_sure`, that holds only if the file grows.
 */
void written_add(const char *path, int64_t offset, bool is_sure);
void written_renamed(const char *from, const char *to, bool is_directory);
void written_forget(void);
/* Appends "OFFSET PATH" and a zero for each changed file, and begins anew. */
void written_take(struct bytes *list);

#endif
