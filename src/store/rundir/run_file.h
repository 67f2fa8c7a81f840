/* run_file.h - JSON files of a run directory, such as those that apps and batch systems
 * add. `run` is the path of that directory. These files are not fenced. */
#ifndef STORE_RUN_FILE_H
#define STORE_RUN_FILE_H

#include <jansson.h>
#include <math.h>

#include "base/error.h"

/* The launcher logs the "text" of such a file in evidence/ as a warning, and removes the file. */
#define RUNDIR_NOTE_SUFFIX ".note"

/* Returns a new reference, or NULL if the file is missing or damaged. */
json_t *run_file_load(const char *run, const char *name);
/* Replaces the file atomically, and releases root. A NULL root counts as out of memory. */
int run_file_save(const char *run, const char *name, json_t *root, struct error *error);

/* Hands each whole line of a file of JSON lines to `take`. A missing file counts as empty. */
void run_file_read_lines(const char *run, const char *name,
                         void (*take)(void *context, json_t *row), void *context);

/* JSON takes only UTF-8, but a program's output may be cut within a character, or be no text at
 * all. Replaces each byte that belongs to no whole character by '?', and returns the text. */
char *run_file_mend_text(char *text);

/* JSON has no NaN, so any value that is not a number stands for it. */
static inline double number_or_nan(const json_t *value)
{
    return json_is_number(value) ? json_number_value(value) : NAN;
}

#endif
