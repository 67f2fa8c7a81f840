/* arrive.h - moves a restoring start from the scratch tree to the real files. */
#ifndef FILES_ARRIVE_H
#define FILES_ARRIVE_H

#include "preload/files/journal.h"

/* Takes the rank's record, and keeps it. */
void arrive_begin(struct entries *record);
/* Moves descriptors, shared mappings and the working directory, and begins to follow. The caller
 * holds the lock. Returns an enum onward_error. */
int arrive_now(void);
/* Brings a forked child to its parent's phase and step. The caller holds the lock. */
void arrive_catch_up(void);

/* Lets a descriptor refer to another file, at `position`, or at the end for -1. */
bool descriptor_reopen(int fd, const char *path, int more_flags, int64_t position);

#endif
