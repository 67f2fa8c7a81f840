/* sandbox_run.h - one run of a drill: a task in a sandbox, with its output in a file. */
#ifndef CLI_DRILL_SANDBOX_RUN_H
#define CLI_DRILL_SANDBOX_RUN_H

#include <stdio.h>

#include "base/process/child.h"
#include "cli/drill/sandbox.h"

enum { RUN_NAME_BYTES = 48 };

struct sandbox_run {
    const char *base, *task; /* NULL before the run */
    char rundir[PATH_MAX + RUN_NAME_BYTES], output[PATH_MAX + RUN_NAME_BYTES];
    struct sandbox sandbox;
    int input, error_output; /* as in struct child_plan; a launch closes the input */
    struct child launcher;
};

/* Makes the sandbox. The run has no input and the drill's error output, until the caller sets
 * others. */
int sandbox_run_begin(struct sandbox_run *run, const char *base, const char *task,
                      struct error *error);
/* Starts `onward VERB OPTIONS WORDS`. Both lists end with NULL. The caller awaits run->launcher. */
int sandbox_run_launch(struct sandbox_run *run, const char *verb, const char *const *options,
                       char *const *words, struct error *error);
int sandbox_run_resume(struct sandbox_run *run, struct error *error);
/* Renames the sandbox to BASE/TASK.files, so that the next run can have the same path. */
int sandbox_run_end(struct sandbox_run *run, struct error *error);

/* Returns whether `got` has the output and the files of `right`. If `twin` has run, it shows what
 * varies anyway. `report` gets the differences, unless it is NULL. */
bool sandbox_run_equals(const struct sandbox_run *right, const struct sandbox_run *twin,
                        const struct sandbox_run *got, FILE *report);

/* Ends a drill with this exit status. The runs of a failed drill stay for the user. */
int sandbox_run_conclude(const char *base, int status);

#endif
