/* private_mode.h - keeps a run directory private, while monitoring reads a few of its files.
 *
 * Others may pass through a run directory, but may not list it. A new entry of such a folder is
 * closed to them, unless it tells the task's status or metrics. So every process of the task
 * follows the folder's mode, also where a colleague has been admitted. */
#ifndef BASE_PRIVATE_MODE_H
#define BASE_PRIVATE_MODE_H

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum { RUN_DIRECTORY_MODE = 0711 };

/* Returns the mode with which to create `path`, which is at most `mode`. */
static inline mode_t private_mode(const char *path, mode_t mode)
{
    static const char *const open_names[] = {"status.json",   "metrics.prom",     "metrics.jsonl",
                                             "history.jsonl", "incarnation.json", "complete.json",
                                             "lock"};
    char folder[PATH_MAX];
    struct stat status;
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    snprintf(folder, sizeof folder, "%.*s.", (int)(name - path), path);
    for (size_t i = 0; i < sizeof open_names / sizeof *open_names; i++)
        if (!strcmp(name, open_names[i]))
            return mode;
    if (stat(folder, &status) != 0)
        return mode;
    if ((status.st_mode & (S_IRGRP | S_IXGRP)) == S_IXGRP)
        mode &= ~(mode_t)S_IRWXG;
    return (status.st_mode & (S_IROTH | S_IXOTH)) == S_IXOTH ? mode & ~(mode_t)S_IRWXO : mode;
}

#endif
