/* output_cut.h - cuts from a code's growing outputs what the next start will write again. */
#ifndef LAUNCH_RECIPE_OUTPUT_CUT_H
#define LAUNCH_RECIPE_OUTPUT_CUT_H

#include "launch/recipe/kept_files.h"

/* Returns the outputs' paths as keys, each with its item of the recipe. */
json_t *output_cut_list(const struct recipe_use *use);
/* Returns the size and the time of each output, or NULL if memory runs out. */
json_t *output_cut_mark(const struct recipe_use *use);

/* Cuts each output that has changed since the marks. If is_back, the code goes back to the moment
 * of the marks. Otherwise the frames behind the value `step` go. */
int output_cut(const struct recipe_use *use, const json_t *marks, bool is_back, const char *folder,
               struct pulse pulse, struct error *error);
/* Copies the bytes of a file from `size` on into FOLDER/cut, before they are cut off. */
int output_cut_keep(const char *path, int64_t size, const char *folder, struct pulse pulse,
                    struct error *error);

/* Returns how many bytes of a text belong to the frames up to `step`. No I/O. */
size_t output_cut_find(const regex_t *frame, const char *bytes, size_t size, double step);

#endif
