/* alias.h - names that contain a time, a host or a process ID. The caller holds the lock.
 *
 * A repeated setup makes up a new such name. Once the start has arrived, the new name is an *alias*
 * of the name that the first setup created in the same directory with the same *shape*.
 * The same holds behind a waypoint. No seed repeats there, so a name of the same length will do. */
#ifndef FILES_ALIAS_H
#define FILES_ALIAS_H

#include "preload/files/journal.h"

/* The shape is the name with one "#" for each number, and for this host's name. A name with fewer
 * than four digits is hardly made up anew, and has the shape "". Behind a waypoint the shape
 * begins with that waypoint's number and a slash. `shape` has NAME_MAX + 1 bytes. */
void alias_shape(const char *path, int64_t waypoint, char *shape);

/* Takes the view of rollback.h, and keeps it. */
void alias_begin(struct entries *view);
/* The repeated setup has created this path. Other ranks learn the alias of a directory. */
void alias_created(const char *path, bool is_directory);
/* Gives aliases to the files of this process, and makes the directories that have none. */
void alias_arrive(void);

/* Replaces a path that is an alias, once the start has arrived. */
void alias_apply(char *path);
/* Replaces the aliases among the path's directories, in any phase. */
void alias_apply_all(char *path);
/* Returns whether a path needs alias_apply or alias_find_orphan even if it is only read. */
bool alias_is_any(void);
/* An *orphan* is a file that only the repeated setup has made, and that has no alias. Returns
 * whether the path is one, and its place in the scratch tree. */
bool alias_find_orphan(const char *path, char *place);

#endif
