/* refused_start.h - takes a start back if the program refuses the stored state before any step.
 *
 * Only the program can judge some changes, such as fewer epochs than the task has done. The
 * launcher has stored the new command by then. The program or its member leaves RUNDIR_REFUSED. */
#ifndef CLI_REFUSED_START_H
#define CLI_REFUSED_START_H

#include "launch/task/settings.h"

enum { REFUSED_START_FILES = 5 };

/* The records of a stopped or complete task. Starts as all zero, which stands for any other task.
 */
struct refused_start {
    struct run_status status;
    bool keeps_command;
    struct {
        char *bytes; /* NULL: there was no such file */
        size_t size;
    } files[REFUSED_START_FILES];
};

/* Call this before the start changes the task. A task with fixed ranks keeps the new command, which
 * its user may yet accept. Such a task cannot be complete again, since its files have gone back. */
void refused_start_prepare(struct refused_start *start, const struct rundir *rundir,
                           bool has_fixed_ranks);

/* Returns whether the start has ended by such a refusal, and can be taken back. */
bool refused_start_is_due(const struct refused_start *start, const struct rundir *rundir,
                          const struct supervise_result *result);

void refused_start_take_back(struct refused_start *start, struct rundir *rundir,
                             const struct supervise_result *result);

void refused_start_clear(struct refused_start *start);

#endif
