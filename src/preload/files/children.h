/* children.h - the open files of a script's children, and of the programs that they execute. The
 * caller holds the lock. */
#ifndef FILES_CHILDREN_H
#define FILES_CHILDREN_H

#include "preload/files/journal.h"

/* Begins to follow an executed program. Returns false if the rank cannot be reached. */
bool children_begin_program(const char *address);
/* A child has opened a file to change it. */
void children_opened(int fd, const char *path, ino_t inode, bool appends);
/* An executed program may write through stdio, where no wrapper would tell it of a new phase. */
void children_watch_phase(void);

/* The rank tells its new phase, and gives those programs half a second to move their files. */
void children_announce(void);

/* The rank adds its children's logs to a record, and names the files that they have not finished.
 * At the end of the setup, `record` is NULL. */
void children_note(struct bytes *record);

#endif
