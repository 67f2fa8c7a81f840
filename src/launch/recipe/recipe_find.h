/* recipe_find.h - finds the recipe of a line, among those of the user, the site and onward. */
#ifndef LAUNCH_RECIPE_FIND_H
#define LAUNCH_RECIPE_FIND_H

#include "launch/recipe/recipe_use.h"

/* --recipe and --no-recipe reach the launcher in this variable. */
#define RECIPE_VARIABLE "ONWARD_RECIPE"
#define RECIPE_NONE "none"

/* The caller has set the words and the stored input of `use`. `command` is the first word behind
 * the launcher's options. `wanted` is a name, a path, RECIPE_NONE, or NULL for any recipe that
 * fits. use->recipe stays NULL if none does. A broken recipe of another program only gets a
 * warning. */
int recipe_find(struct recipe_use *use, uint32_t command, const char *wanted, struct error *error);

#endif
