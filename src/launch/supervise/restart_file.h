/* restart_file.h - finds the restart files of a program that does not use libonward. */
#ifndef LAUNCH_RESTART_FILE_H
#define LAUNCH_RESTART_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Picks a non-empty file that matches pattern (glob(7), relative to the working directory). Skips
 * the `skip` newest files and takes the next, or the oldest if too few exist. Returns false if
 * there is no such file. */
bool restart_file_pick(const char *pattern, uint32_t skip, char *path, size_t path_bytes);

/* Returns when the newest non-empty match was written, in nanoseconds since 1970, or 0 if there is
 * none. */
int64_t restart_file_newest_ns(const char *pattern);

/* Builds a pattern that matches all files in directory. Escapes glob characters in its name. */
void restart_file_all_in(const char *directory, char *pattern, size_t pattern_bytes);

#endif
