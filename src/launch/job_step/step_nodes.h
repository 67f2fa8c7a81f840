/* step_nodes.h - chooses the nodes of a start of the job step, and finds spares that are unfit.
 *
 * The job script may have prepared only the step's first nodes, as by copying data to their disks.
 * onward cannot see that. So if the program fails once a spare has come, that spare is *barred*
 * from this line, and is not blamed. The job's next allocation runs the script's top again. */
#ifndef LAUNCH_STEP_NODES_H
#define LAUNCH_STEP_NODES_H

#include "launch/hosts/hosts.h"

struct job_step;

struct step_failure {
    char how[256]; /* "": none */
    int64_t step;
};

struct step_nodes {
    bool is_directed; /* The launcher must be told the nodes. */
    bool overlaps;    /* The new step need not wait for the resources of the one before. */
    bool is_barred[HOSTS_MAX];
    bool is_new[HOSTS_MAX]; /* the spares that have come last */
    bool has_spare, is_doubted;
    int64_t spare_step;    /* how far the task was when they came */
    uint32_t failed_count; /* The code has failed on so few nodes. */
    struct step_failure newest, before_spare;
};

/* Sets the layout's nodes, and returns false if too few hosts are usable. */
bool step_nodes_choose(struct job_step *step);

/* Takes a failure of the program itself. `is_final` says that it would end the task. Returns true
 * if a spare may be the reason, which the next start then leaves out. */
bool step_nodes_doubt_spare(struct job_step *step, const char *how, int64_t at_step, bool is_final);

#endif
