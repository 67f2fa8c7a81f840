/* local_disk.h - a disk of this host, for the copies that do not fit into its memory.
 *
 * The disk has the same directories as the local directory (saved.h). A copy on the disk has a
 * symbolic link of its name in the local directory, so readers need to know only that one. */
#ifndef STORE_LOCAL_DISK_H
#define STORE_LOCAL_DISK_H

#include <stdbool.h>
#include <stdint.h>

#define LOCAL_DISK_VARIABLE "ONWARD_LOCAL_DISK"

/* Returns the directory that the variable names. Without the variable, returns the first usual
 * directory for temporary files that lies on a disk of this host. Returns NULL if there is none, or
 * if the variable is no absolute path, such as "none". */
const char *local_disk_find(void);

bool local_is_in_memory(const char *directory);
/* Returns the free space of a directory's file system: 0 on an error, INT64_MAX / 4 if unlimited.
 */
int64_t local_free_bytes(const char *directory);

#endif
