/* library_use.h - whether a program uses libonward, told from its file. */
#ifndef LAUNCH_LIBRARY_USE_H
#define LAUNCH_LIBRARY_USE_H

#include <stdbool.h>

/* Returns true if the file contains the name libonward, or loads that library through another one.
 * Returns false if the file cannot be read. */
bool library_is_used(const char *path);
/* The same for libonward-world. */
bool library_of_world_is_used(const char *path);
/* The same for the name onward_keep. */
bool library_keep_is_used(const char *path);

#endif
