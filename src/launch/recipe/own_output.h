/* own_output.h - the file behind `> FILE` in the user's line.
 *
 * The shell empties that file in each allocation, also once the line is complete. So each launcher
 * keeps a copy in FOLDER/output, and the next one writes that first. A file that the shell has
 * opened for appending, as the job's log is, may have other writers, and is left alone. */
#ifndef LAUNCH_RECIPE_OWN_OUTPUT_H
#define LAUNCH_RECIPE_OWN_OUTPUT_H

#include "launch/recipe/kept_files.h"

/* Call this before onward makes its output append, for the sake of a successor. */
void own_output_note(void);

/* Call this before the code starts. *is_ours tells whether the file has nothing but the code's
 * output, so that it may be cut. */
int own_output_restore(const char *folder, bool *is_ours, struct error *error);
int own_output_keep(const char *folder, struct error *error);
void own_output_forget(const char *folder);

int64_t own_output_bytes(void);
int own_output_cut(int64_t size, const char *folder, struct error *error);

#endif
