/* local_strays.h - finds strays: node-local copies left by tasks that can no longer be resumed.
 *
 * Each task directory, LOCALDIR/onward-UID/TASK.RUN, has a symbolic link TASK.RUN.home beside it.
 * The link names the run directory as "DEVICE:PATH", where DEVICE is the number of its file
 * system. */
#ifndef STORE_LOCAL_STRAYS_H
#define STORE_LOCAL_STRAYS_H

#include <stdbool.h>
#include <stdint.h>

/* local_note_home creates the .home link for an existing task directory; `home` is the run
 * directory. A directory without the link is never removed as a stray. */
struct saved_place;
void local_note_home(const struct saved_place *place, const char *home);

/* Removes this user's stray directories on this host, and returns their number. A directory is
 * stray if its task is complete or its run directory was removed. Directories that a process still
 * uses are kept. A run directory on an unmounted file system counts as present. */
uint32_t local_remove_strays(const char *directory);
/* Finds stray copies, and removes them if `removes` is set. *bytes is their size. */
uint32_t local_find_strays(const char *directory, bool removes, uint64_t *bytes);

#endif
