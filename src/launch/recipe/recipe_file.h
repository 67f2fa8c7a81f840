/* recipe_file.h - reads a recipe's YAML, and checks each key (doc/users/reference/recipes.md).
 *
 * The recipe comes back as JSON. A key that takes a list always has an array, also if the file has
 * one item without brackets. A signal has become its number. */
#ifndef LAUNCH_RECIPE_FILE_H
#define LAUNCH_RECIPE_FILE_H

#include <jansson.h>

#include "base/error.h"

/* The caller releases *recipe. After an error it has the keys that are right, or is NULL. The error
 * names the line and the key. */
int recipe_file_read(const char *path, json_t **recipe, struct error *error);

#endif
