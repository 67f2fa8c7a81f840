/* local_strays.h - what tasks that nobody can go on with left in the node-local directory.
 *
 * Beside the directory of each task, LOCALDIR/onward-UID/TASK.RUN, is a symbolic link of that name
 * with `.home' behind, which says where the run directory is: "DEVICE:PATH", DEVICE being the
 * number of its file system. */
#ifndef STORE_LOCAL_STRAYS_H
#define STORE_LOCAL_STRAYS_H

#include <stdbool.h>
#include <stdint.h>

/* Makes that link for the directory of a task, which is there; home: the run directory. Without it
 * nobody knows what the directory is for, and it stays. */
struct local_id;
void local_note_home(const struct local_id *id, const char *home);

/* Removes, for this user and host, the directories of tasks whose run directory was removed, or
 * whose task is complete, and which no process has files of open. A run directory on a file system
 * that is not mounted now counts as there. Returns how many. */
uint32_t local_remove_strays(const char *directory);
/* Finds stray copies, and removes them if `removes` is set. *bytes is their size. */
uint32_t local_find_strays(const char *directory, bool removes, uint64_t *bytes);

#endif
