/* recipe_drill.h - `onward drill srun ...` for a code that has a recipe. */
#ifndef CLI_DRILL_RECIPE_DRILL_H
#define CLI_DRILL_RECIPE_DRILL_H

#include <stdbool.h>

/* `words` begin with the verb. Returns false if the line has no recipe. Otherwise *status receives
 * the drill's exit status. */
bool recipe_drill_run(char *const *words, const char *directory, int *status);

#endif
