/* diagnosis.h - gathers the evidence by which the supervisor tells a bug from an outage, and both
 * from a sick host (core/supervisor/outage.c). */
#ifndef LAUNCH_DIAGNOSIS_H
#define LAUNCH_DIAGNOSIS_H

#include "launch/supervise/monitor.h"

/* The first end of a process since the newest step. A zeroed struct knows of none. */
struct diagnosis {
    bool is_taken;
    bool is_own;       /* The program has raised, exited or crashed. It was not killed. */
    bool is_of_rank;   /* Its member has told of it. The other fields are 0 otherwise. */
    bool is_early;     /* at a place that the task has passed before */
    bool is_of_device; /* The error speaks of a GPU, of memory, or of a helper's death. */
    bool is_seconded;  /* A rank on another host has told of the same error. */
    char host[RUNDIR_HOST_BYTES];
    int exit_status;    /* 0: unknown, or a signal */
    bool has_bus_error; /* A mapped file that cannot be read gives SIGBUS, and no errno. */
    int errno_value;
    int64_t step;
    uint64_t signature; /* is equal for failures that are alike, on whichever rank */
};

/* Accepts any event of the log. */
void diagnosis_take_event(struct diagnosis *diagnosis, const json_t *event);
/* Takes the call by which a member tells how its rank has ended. */
void diagnosis_take_call(struct diagnosis *diagnosis, const json_t *call);

/* Returns whether ranks on several hosts have failed alike, so that no host explains it. */
bool diagnosis_is_seconded(const struct diagnosis *diagnosis, const struct monitor *monitor);

/* Call this only if no host is lost. *errno_value gets the error that the program has met, or 0. */
struct program_failure diagnosis_make(const struct diagnosis *diagnosis,
                                      const struct monitor *monitor, int *errno_value);

#endif
