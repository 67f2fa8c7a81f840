/* recipe_change.h - the words and the input of one start, as `go_on` and `start` change them. */
#ifndef LAUNCH_RECIPE_CHANGE_H
#define LAUNCH_RECIPE_CHANGE_H

#include "launch/recipe/restart_set.h"

struct recipe_start {
    json_t *words;        /* the whole line; the caller releases it */
    char input[PATH_MAX]; /* replaces the standard input, unless it is "" */
};

/* Applies `go_on` if there is a restart, and then `start`. A changed input is written to a file in
 * `folder`, which takes the place of the user's. */
int recipe_change(const struct recipe_use *use, const struct restart_set *restart,
                  const char *folder, struct recipe_start *start, struct error *error);

#endif
