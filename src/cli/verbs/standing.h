/* standing.h - the state of a task as another process sees it: status, completion and owner. */
#ifndef LAUNCH_STANDING_H
#define LAUNCH_STANDING_H

#include "cli/verbs/task_options.h"
#include "store/rundir/rundir.h"
#include "store/rundir/rundir_completion.h"

struct standing {
    bool owned; /* a living process runs the task */
    bool complete;
    bool has_status;
    struct run_status status;
    struct run_completion completion;
    uint64_t disk_bytes, memory_bytes; /* standing_measure fills these in, and the next. */
    char left_by[64]; /* the job that has ended without this unfinished task, or "" */
    /* One of starting, complete, stopped, failed, or the state in a running task's status.json. A
     * task that died without recording its end is "interrupted". */
    char state[16];
};

/* Opens the run directory of the task that the options name. */
int standing_open(const struct task_options *options, struct rundir **rundir, struct error *error);

int standing_read(const struct rundir *rundir, struct standing *standing, struct error *error);

/* Does both standing_open and standing_read. The caller closes *rundir, also after a failure. */
int standing_look(const struct task_options *options, struct rundir **rundir,
                  struct standing *standing, struct error *error);
/* Measures the size of the run directory and of this host's copies, by visiting every file. It also
 * asks the batch system for the job of a stopped task. */
void standing_measure(const struct rundir *rundir, struct standing *standing);

#endif
