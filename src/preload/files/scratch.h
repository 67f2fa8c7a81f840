/* scratch.h - the files as a restoring start sees them until it arrives. The caller holds the lock.
 *
 * All ranks write to one tree, RUN/files/START/scratch, which mirrors the root directory and covers
 * the real files. A real path that the start has removed has a mark in
 * RUN/files/START/scratch.removed. Paths are canonical. Functions that return false have set errno.
 *
 * Behind a waypoint, the start's earlier writes are out of date wherever the task has changed a
 * path since its setup. Such paths then lie in the waypoint's own *layer*,
 * scratch/.waypoint-NUMBER. */
#ifndef FILES_SCRATCH_H
#define FILES_SCRATCH_H

#include "preload/files/journal.h"
#include "preload/files/table.h"

/* Takes the view of rollback.h, whose entries stay until the arrival. Both calls return false if
 * out of memory. The second one follows the rank to its waypoint. */
bool scratch_begin(const struct entries *view);
bool scratch_catch_up(void);

/* Returns the waypoint that this process repeats, or 0. */
int64_t scratch_waypoint(void);
/* Gives the path's place in a waypoint's layer, or for 0 in the tree itself. */
bool scratch_place_in(int64_t layer, const char *path, char *place);
/* Returns the layer that has the path behind that waypoint. */
int64_t scratch_layer_of(int64_t waypoint, const char *path);
/* These find the path of a place, and need no lock. They fail outside of the scratch tree. */
const char *scratch_path_of(const char *place);
bool scratch_to_path(char *place);

/* Returns whether the task had created or moved this path by the time of the copy. */
bool scratch_is_known(const char *path);
/* Returns whether the setup can see files that the first one has prepared. */
bool scratch_has_prepared(void);

/* Resolves the program's path to an absolute one without links, dots and aliases, in any phase.
 * With `follows`, a link at the end is resolved too. ELOOP, ENOENT and ENOTDIR are the path's own
 * faults. */
bool scratch_canonical(int directory, const char *given, bool follows, char *path);

/* Returns whether the program sees a directory there, in any phase. */
bool scratch_is_directory(const char *path);

/* Returns whether the real path shows through the scratch tree. */
bool scratch_shows_real(const char *path);
/* The same for the listing of its directory. An output folder looks empty when it is made again. */
bool scratch_lists_real(const char *directory, const char *path);
/* The setup creates this path. If it is prepared, the setup does that work again. */
void scratch_prepare_again(const char *path);
/* As scratch_shows_real, and a file or an original lies there. */
bool scratch_has_real(const char *path);
/* Returns the next original in `directory` that the task has removed since, or NULL. `*cursor`
 * begins as NULL. */
const char *scratch_next_original(const char *directory, const struct row **cursor);
/* Finds where the path lies. A path that the start cannot see gets a place that does not exist.
 * Returns whether the place is in the scratch tree. */
bool scratch_locate(const char *path, char *place);
/* Finds where to create the path, which fails if the path exists and is not prepared. */
bool scratch_create(const char *path, bool is_directory, char *place);
/* A file that is not followed, such as a lock, is made at its real path. If only the scratch tree
 * has its directory, this makes the real one. */
void scratch_lend_directory(const char *path);
/* Other processes look for a node at its real path, also after the arrival. So the caller makes it
 * there, where this call has removed the node of an earlier start. A copy at `place` lets it show.
 */
bool scratch_create_node(const char *path, char *place);
/* Finds where to change the path's file. A real file is copied, unless `flags` empty it. */
bool scratch_change(const char *path, int flags, char *place);
bool scratch_remove(const char *path, bool is_directory);
bool scratch_rename(const char *from, const char *to);

#endif
