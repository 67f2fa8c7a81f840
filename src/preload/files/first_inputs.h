/* first_inputs.h - which reads of a process are kept, and which get a first version
 * (first_versions.h).
 *
 * *Data* is what the setup opens to read, if it is older than the task and the task never writes
 * it. *Code* is a module or script, also if it is read later, by an import or for a traceback. Any
 * other read behind the setup is live, since people steer a training by such files.
 *
 * A script and the block get this beside the following of their files. Any other program gets it
 * *alone*: the launcher preloads the library for it, and nothing else is followed. */
#ifndef FILES_FIRST_INPUTS_H
#define FILES_FIRST_INPUTS_H

#include "preload/files/first_listings.h"
#include "preload/files/first_versions.h"

/* Turns this on, once files.run is set. Without `has_setup`, only code counts. */
void first_inputs_begin(bool has_setup);
/* Does so in a program that has FIRST_VERSIONS_VARIABLE. Returns whether the programs that this one
 * executes need the library too, as those of a wrapper script do. */
bool first_inputs_begin_alone(const char *run, char **argv);

/* These need no lock. The first is false in a thread that is suspended. */
bool first_inputs_are_on(void);
/* Returns whether a look at this path, as the program spells it, needs first_inputs_find. */
bool first_inputs_may_be(const char *path, bool opens);
/* Returns whether a listing needs the files that are gone. */
bool first_inputs_are_shown(void);
enum listing_use first_inputs_use_of_listings(void);

/* The caller of the rest holds the lock. Paths are canonical. */

/* The program is about to read the path. For FIRST_KEPT it is to get `copy` instead. */
enum first_version first_inputs_find(const char *path, bool opens, char *copy);
/* The task is about to change the path, so that is no input. Only a rename changes all of a folder.
 */
void first_inputs_exclude(const char *path, bool may_be_folder);
/* Returns ONWARD_ERR_INPUT if the setup has read a changed file that has no copy. */
int first_inputs_end_setup(void);

#endif
