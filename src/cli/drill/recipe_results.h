/* recipe_results.h - the files of a recipe's code in the sandboxes of a drill. */
#ifndef CLI_DRILL_RECIPE_RESULTS_H
#define CLI_DRILL_RECIPE_RESULTS_H

#include "cli/drill/sandbox.h"
#include "launch/recipe/recipe_use.h"

/* Nothing keeps such a code's writes in the sandbox. So this replaces the links to large files by
 * copies, and refuses a recipe whose files lie elsewhere. */
int recipe_results_confine(const struct recipe_use *use, const struct sandbox *sandbox,
                           struct error *error);

/* Prints how the recipe's `results` differ between two runs. Returns whether they agree. */
bool recipe_results_compare(const struct recipe_use *use, const struct sandbox *expected,
                            const struct sandbox *got);

#endif
