/* unnamed_task.h - chooses the task of a plain mpirun that has no ONWARD_TASK.
 *
 * Such a task is called `task', or in a batch job `task-job4711', and `task-job4711_3' in an
 * element of an array. Further tasks of the same job, or outside of jobs, end in .2, .3 and so on.
 *
 * A command goes on with a task that has its inputs and its variables, and that nobody runs. The
 * task of another job must be unfinished, that job must have ended, and an array's element must
 * have the same index. In any other case the command gets a new task. That includes a task of
 * which onward cannot tell all the files that it has read (read_files.h). */
#ifndef STORE_UNNAMED_TASK_H
#define STORE_UNNAMED_TASK_H

#include "store/inputs/inputs.h"

struct unnamed_task {
    /* The caller sets these four. */
    const char *directory; /* as for rundir_base */
    /* Returns the command's inputs anew, since a comparison changes them. */
    struct inputs *(*collect)(const void *context);
    const void *context;
    bool takes_complete; /* The command may get a task that the same job has completed. */

    char name[RUNDIR_TASK_BYTES];
    /* This descriptor keeps other commands from the same choice. The caller closes it once it owns
     * the task. It outlasts an exec, and is -1 if there is none. */
    int reservation;
};

/* Returns whether unnamed_task_choose gives such a name. */
bool unnamed_task_has_name(const char *name);

/* Sets the name, and tells the user if the command does not go on with a task that is there. */
int unnamed_task_choose(struct unnamed_task *task, struct error *error);

#endif
