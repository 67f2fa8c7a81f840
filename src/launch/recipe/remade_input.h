/* remade_input.h - an input that the job script makes again in each allocation, with new seeds.
 *
 *     FOLDER/remade.json   its path, the code's program, and the recipe's command that compares
 *     FOLDER/first.NAME    its bytes at the first start */
#ifndef LAUNCH_RECIPE_REMADE_INPUT_H
#define LAUNCH_RECIPE_REMADE_INPUT_H

#include "launch/recipe/kept_files.h"

/* Call this as a task begins. It does nothing unless the recipe names such a file. */
int remade_input_keep(const struct recipe_use *use, const char *folder, struct error *error);
bool remade_input_is_kept(const char *run_path);
/* Puts the task's first version back, if the file is newer than begin_s and differs only in seeds.
 * Otherwise the file stays, and counts as any other input. */
void remade_input_put_back(const char *run_path, double begin_s);

#endif
