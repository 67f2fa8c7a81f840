/* mirror_links.h - the mirror's hard links. A link takes no room while its output exists, and the
 * time of the inode tells when the output was removed or renamed. The caller holds the lock. */
#ifndef FILES_MIRROR_LINKS_H
#define FILES_MIRROR_LINKS_H

#include "preload/files/mirror_index.h"

/* Gives the file a link unless it has one. `name` becomes the link's name, or "-". Returns
 * whether the file has a link, or can get one from the launcher. */
bool mirror_links_add(const char *path, const struct stat *status, char name[MIRROR_NAME_BYTES]);
/* Returns false if the file's links could only lie in folders that may end with the allocation. */
bool mirror_links_can_last(const char *path);
/* Removes the link of that name, if it is the last one of its file. */
void mirror_links_release(const char *name);
/* Does so for all links, now and then. A person may delete outputs to make room. */
void mirror_links_sweep(void);
/* Counts the links of a file in the mirrors of all tasks beside this one, and of this one. */
nlink_t mirror_links_count(const struct stat *status);
void mirror_links_discard(void);
/* Forgets the folders of the present task. */
void mirror_links_close(void);

#endif
