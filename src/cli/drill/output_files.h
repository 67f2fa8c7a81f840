/* output_files.h - compares the files that two runs have left in their sandboxes.
 *
 *     sandbox_make(&first, base, &error); ...run in first.directory...; sandbox_keep(&first, ...)
 *     the same for `second`, and if they differ for `twin`, which repeats the first run
 *     if (output_files_compare(&first, &twin, &second, stdout).different > 0) ...
 *
 * Texts are compared as in masked_text.h. In other files, the bytes around those that differ in the
 * twin do not count. A file whose name or size differs in the twin cannot be judged. */
#ifndef CLI_DRILL_OUTPUT_FILES_H
#define CLI_DRILL_OUTPUT_FILES_H

#include <stdio.h>

#include "cli/drill/sandbox.h"

struct output_files {
    long written;   /* by the expected run, and not empty */
    long different; /* missing, extra, or with other content */
    long unjudged;
    char names[256]; /* of the first few that are written */
};

/* `twin` may be NULL. `report` gets a line for each of the first few findings, unless it is NULL.
 */
struct output_files output_files_compare(const struct sandbox *expected, const struct sandbox *twin,
                                         const struct sandbox *got, FILE *report);

#endif
