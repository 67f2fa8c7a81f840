/* restart_file.h - finds the restart files of a program that does not use libonward. */
#ifndef LAUNCH_RESTART_FILE_H
#define LAUNCH_RESTART_FILE_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The non-empty files that match a pattern of glob(7), relative to the working directory. */
struct restart_files {
    char pattern[PATH_MAX];
    int64_t after_ns; /* Files of this time or older belong to another run. */
    uint32_t rank_count;
};

/* A dump is one file, or the files of one moment, as their numbers tell. Skips the `skip` newest
 * dumps and names a file of the next, or of the oldest if too few exist. Returns the number of
 * dumps. */
uint32_t restart_file_pick(const struct restart_files *files, uint32_t skip, char *path,
                           size_t path_bytes);

/* Returns when the newest file was written, in nanoseconds since 1970, or 0 if there is none. */
int64_t restart_file_newest_ns(const struct restart_files *files);

/* Writes a checksum of the newest file, or "" if there is none or it is too large to read. */
void restart_file_newest_sum(const struct restart_files *files, char *sum, size_t sum_bytes);

/* Builds a pattern that matches all files in directory. Escapes glob characters in its name. */
void restart_file_all_in(const char *directory, char *pattern, size_t pattern_bytes);

#endif
