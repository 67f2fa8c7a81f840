/* run_file.h - the small JSON files that farms, gangs and batch systems add to a run directory.
 * `run` is the path of that directory. These files are not fenced. */
#ifndef STORE_RUN_FILE_H
#define STORE_RUN_FILE_H

#include <jansson.h>

#include "error.h"

/* Returns a new reference, or NULL if the file is missing or damaged. */
json_t *run_file_load(const char *run, const char *name);
/* Replaces the file atomically, and releases root. A NULL root counts as out of memory. */
int run_file_save(const char *run, const char *name, json_t *root, struct error *error);

#endif
