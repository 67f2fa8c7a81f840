/* first_versions.h - how a process finds the first versions of its task
 * (preload/files/first_versions.h). */
#ifndef BASE_FIRST_VERSIONS_H
#define BASE_FIRST_VERSIONS_H

#define FIRST_VERSIONS_FOLDER "first-versions" /* in the run directory */
#define FIRST_VERSIONS_CHANGED "changed"       /* in that folder, as is the next one */
#define FIRST_VERSIONS_STARTED "started"

/* The launcher sets these: the run directory; the library to preload, if the program gets its first
 * versions alone (preload/files/first_inputs.h); and 1 if that program tells when its setup ends.
 */
#define FIRST_VERSIONS_VARIABLE "ONWARD_FIRST_VERSIONS"
#define FIRST_VERSIONS_PRELOAD_VARIABLE "ONWARD_FIRST_PRELOAD"
#define FIRST_VERSIONS_SETUP_VARIABLE "ONWARD_FIRST_SETUP"

#endif
