/* kept_files.h - a copy of a restart that the code overwrites as it runs (`whole: after_stop`).
 *
 *     FOLDER/kept/list.json   the path of each file; the copy is whole once this is there
 *     FOLDER/kept/N           the bytes of file N */
#ifndef LAUNCH_RECIPE_KEPT_FILES_H
#define LAUNCH_RECIPE_KEPT_FILES_H

#include "launch/recipe/recipe_use.h"

/* A long copy calls this often, so that the launcher does not seem dead. */
struct pulse {
    void (*beat)(void *context);
    void *context;
};

/* Replaces the copy by the files that are there now. */
int kept_files_take(const struct recipe_use *use, const char *folder, struct pulse pulse,
                    struct error *error);
/* Puts the copy back, and removes the restart's files that have been made since. */
int kept_files_put_back(const struct recipe_use *use, const char *folder, struct pulse pulse,
                        struct error *error);
void kept_files_forget(const char *folder);

/* Returns the time of the newest file of the recipe's first pattern, and names that file. */
int64_t kept_files_newest_ns(const struct recipe_use *use, char path[PATH_MAX]);

/* The copy gets the time of the file, by which an unchanged one is known later. */
int kept_files_copy(const char *from, const char *to, struct pulse pulse, struct error *error);
/* The same for the bytes from `offset` on. */
int kept_files_copy_end(const char *from, int64_t offset, const char *to, struct pulse pulse,
                        struct error *error);
/* Puts a copy in the place of a locked file. A file server keeps the lock of a dead node for
 * minutes, or until that node returns. */
int kept_files_shed_lock(const char *path, struct pulse pulse, struct error *error);
/* Copies from the position of one descriptor to that of the other. Sets errno. */
bool kept_files_pour(int from, int to, struct pulse pulse);

#endif
