/* cores.h - decides who binds the ranks of a task to which cores, and how many threads they get.
 *
 * mpirun binds a plain program itself. For other programs a trial shows which cores mpirun would
 * give to the workers of one host, and each worker takes one of those sets
 * (host/setup/core_sets.h).
 */
#ifndef LAUNCH_CORES_H
#define LAUNCH_CORES_H

#include "launch/mpirun/line.h"

/* What holds if the line has no placement. */
enum cores_habit {
    CORES_UNBOUND, /* commands that members start, as under GNU parallel and torchrun */
    CORES_FIXED,   /* trainings: their bits depend on the number of threads, which never changes.
                    * They are bound only if OpenMP would otherwise put all on the same core. */
    CORES_AS_MPIRUN
};

struct cores_request {
    enum cores_habit habit;
    uint32_t workers, spares; /* the most on one host; the spares are among the workers */
};

/* Sets command->binding, and exports the sets of cores and the number of threads. */
int cores_plan(struct mpirun_line *line, struct cores_request request,
               struct command_settings *command, struct error *error);

#endif
