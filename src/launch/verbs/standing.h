/* standing.h - how a task stands, seen from outside: its record, status, completion and owner. */
#ifndef LAUNCH_STANDING_H
#define LAUNCH_STANDING_H

#include "rundir.h"
#include "rundir_completion.h"
#include "task_options.h"

struct standing {
    bool owned; /* a living process runs it */
    bool complete;
    bool has_status;
    struct run_status status;
    struct run_completion completion;
    uint64_t disk_bytes, memory_bytes; /* standing_measure fills these in. */
    char state[16]; /* complete; while it is owned what the status says (restarting between a
                       planned stop and the start after it), or starting; stopped or failed;
                       interrupted: it died without a word */
};

/* Opens the run directory of the task that the options name. */
int standing_open(const struct task_options *options, struct rundir **rundir, struct error *error);

/* Looks once. */
int standing_read(const struct rundir *rundir, struct standing *standing, struct error *error);

/* Does both standing_open and standing_read. The caller closes *rundir, also after a failure. */
int standing_look(const struct task_options *options, struct rundir **rundir,
                  struct standing *standing, struct error *error);
/* Measures the size of the run directory and of this host's copies, by visiting every file. */
void standing_measure(const struct rundir *rundir, struct standing *standing);

#endif
