/* script_start.h - finds what the ranks of `onward torchrun` need beside their script. */
#ifndef CLI_SCRIPT_START_H
#define CLI_SCRIPT_START_H

#include <limits.h>

#include "cli/options/launch_options.h"
#include "launch/job_step/job_step.h"
#include "store/rundir/rundir.h"

struct script_start {
    char entry[PATH_MAX], files_library[PATH_MAX], entry_library[PATH_MAX];
    struct job_step_settings job_step; /* Its launcher is NULL if onward starts the ranks. */
    struct step_mpirun mpirun;
    const char *preloader[7]; /* the command for the keepers; the first word is NULL without one */
};

/* Returns the Python of a task of `onward torchrun` whose command is `PYTHON -u SCRIPT`, or NULL.
 */
const char *script_start_python(const struct task_record *record);

/* Call this once the task has its hosts. The caller clears start->mpirun. */
int script_start_plan(struct script_start *start, const struct launch_options *options,
                      const struct task_record *record, struct error *error);

/* Sets or clears the variables of fixed_ranks/member/protocol.h. The record and `run` are borrowed.
 */
int script_start_prepare(struct script_start *start, const struct task_record *record,
                         const char *run, bool is_resumed, struct error *error);

#endif
