/* restart_set.h - finds the newest whole restart among the files that a recipe names.
 *
 * A *set* is one file, or all files and folders whose names have the same {step}. The recipe's
 * patterns are alternatives, so the files of one set must fit one pattern. */
#ifndef LAUNCH_RESTART_SET_H
#define LAUNCH_RESTART_SET_H

#include "launch/recipe/recipe_use.h"

struct restart_set {
    char path[PATH_MAX]; /* of its first file; "": there is no restart */
    char step[64];       /* or "" */
    int64_t written_ns;
    long long number; /* of its note (restart_note.h), or 0 */
    char label[64];   /* of that note */
};

struct restart_search {
    const struct recipe_use *use;
    const json_t *before; /* of restart_set_list_old */
    int64_t closed_ns;    /* The code has finished each set that is at most this new. */
    json_t *set_aside;    /* If not NULL, torn sets are renamed, and this array gets their paths. */
};

/* Describes the files that are there before the task. NULL: no memory. */
json_t *restart_set_list_old(const struct recipe_use *use);

int restart_set_find(const struct restart_search *search, struct restart_set *found,
                     struct error *error);

/* Removes all but the newest `kept` restarts that the code has written into onward's own folder. */
void restart_set_prune(const struct recipe_use *use, int kept);

#endif
