/* first_inputs.h - a repeated setup reads the inputs that the task began with.
 *
 * An *input* is a file that a setup opens to read, and that the task has never changed.
 * RUN/files/inputs has a *stamp* for each, with its size and time, and a copy of each small one.
 * A stamp is a symbolic link, because its creation is atomic and elects the rank that copies. */
#ifndef FILES_FIRST_INPUTS_H
#define FILES_FIRST_INPUTS_H

#include "files/journal.h"

/* Turns this on. Call it before onward_files_begin. One rank may forget the earlier inputs. */
void first_inputs_begin(const char *run_directory, bool forgets);
/* Returns whether reads are looked at now: until the setup has ended, or the start has arrived. */
bool first_inputs_are_wanted(void);

/* The caller of the rest holds the lock. */

/* The setup is about to read the canonical `path`, which lies at `place`. Warns if it has changed.
 * Returns true if it has, and if `copy` now names its first version. `copy` may be NULL. */
bool first_inputs_find(const char *path, const char *place, bool opens, char *copy);
/* The task is about to change these paths, so they are no inputs. */
void first_inputs_exclude(enum entry_kind kind, const char *path, const char *other);

#endif
