/* past.h - finds how the files were at a script's waypoints (onward_files_pass_waypoint).
 *
 * Each rank has passed a waypoint at its own time, which its record has. The files at the waypoint
 * are those of the note, without what each rank has done after its own time. */
#ifndef FILES_PAST_H
#define FILES_PAST_H

#include "preload/files/journal.h"

/* As `other` of an ENTRY_PAST. Any other text is the place of the file's bytes. */
#define PAST_ABSENT ""
#define PAST_DIRECTORY "directory"

/* Adds the ENTRY_CHANGED and ENTRY_PAST to a view. `live` has the indices of the entries of
 * `history` that have led to the note, from the newest on. Returns false if out of memory. */
bool past_list(const struct entries *history, const size_t *live, size_t count,
               const struct entries *records, struct bytes *view);

#endif
