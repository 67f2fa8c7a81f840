/* step_mpirun.h - the launcher of `onward mpirun' and `onward run': the user's own mpirun, whose
 * daemons onward's keepers start. So a job step needs no batch system to reach its hosts. */
#ifndef LAUNCH_STEP_MPIRUN_H
#define LAUNCH_STEP_MPIRUN_H

#include "launch/hosts/allot.h"
#include "launch/job_step/step_line.h"
#include "launch/mpirun/line.h"

struct job_step;

/* The caller fills the first group, and calls step_mpirun_plan. */
struct step_mpirun {
    struct mpirun_line line;
    struct command_settings command; /* of the user's mpirun, which is not always the members' */
    struct mpirun_choice choice;
    char parent[PATH_MAX]; /* onward-rank */

    struct hosts hosts; /* with the slots for the ranks; empty for this machine alone */
    struct session session;
    uint32_t rank_count; /* of the newest start */
};

struct step_mpirun_watch {
    double due_s, moved_bytes;
    int idle_looks; /* in a row, after the end of all ranks */
};

/* Decides the number of ranks and their cores. `hosts` are the task's, or "". */
int step_mpirun_plan(struct step_mpirun *mpirun, const char *hosts, struct error *error);
void step_mpirun_clear(struct step_mpirun *mpirun);

/* Replaces mpirun's options in `line` by those of this start. The ranks read the file `input`
 * themselves, since mpirun would read without end. With NULL they read from mpirun. */
int step_mpirun_wrap(const struct job_step *step, const char *input, struct step_line *line,
                     struct error *error);

/* mpirun ends with 0 after it has lost a host, too. Returns whether each rank has reported its
 * success. */
bool step_mpirun_has_succeeded(const struct job_step *step);
/* mpirun can hang after its last rank. It is killed once it has had no output to pass on for a
 * while, and then counts as ended with the ranks' status. Call this in each turn. */
void step_mpirun_end_if_hung(struct job_step *step);

#endif
