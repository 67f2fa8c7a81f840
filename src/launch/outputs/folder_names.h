/* folder_names.h - a folder that the job script names anew in each allocation, as by the date.
 *
 * The files move to the new name, where the script's later commands may copy, pack or remove them.
 * The old name, which the ranks keep, becomes a symbolic link. The job's book lists each such
 * change, so that the journals of all its tasks can follow. */
#ifndef LAUNCH_FOLDER_NAMES_H
#define LAUNCH_FOLDER_NAMES_H

#include <stdbool.h>

struct folder_change {
    const char *book;
    double first_begin_s, begin_s; /* of the job's first allocation, and of this one */
    /* The line has ended, so it no longer makes the folder itself, nor writes to a file. */
    bool has_ended;
};

/* Does nothing unless the two texts are paths. A failure is a warning that names both. */
void folder_names_join(const struct folder_change *change, const char *was, const char *is);
/* Adds the book's changes to those that the task knows. */
void folder_names_pass_on(const char *book, const char *run);

#endif
