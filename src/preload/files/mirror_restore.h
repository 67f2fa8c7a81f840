/* mirror_restore.h - puts back the outputs that the job script has removed, moved or emptied, and
 * those of a node's own disk. A person's changes stay. The caller holds the lock. */
#ifndef FILES_MIRROR_RESTORE_H
#define FILES_MIRROR_RESTORE_H

#include "preload/files/mirror_index.h"

/* `outputs` are those of an index. A lost one is a doubt (doubts.h), or a warning if they
 * `are_made_again` in each start. The next mirror_update takes the files as they then are. Returns
 * an enum onward_error. */
int mirror_restore(const struct table *outputs, bool are_made_again);
/* Returns whether that call would name this output. */
bool mirror_restore_lacks(const char *path, const struct output *output);

#endif
