/* trial.h - asks mpirun how it would place ranks, by running a trivial job on this host. So onward
 * needs no rules of its own for mapping and binding, which differ between versions. */
#ifndef LAUNCH_TRIAL_H
#define LAUNCH_TRIAL_H

#include "launch/mpirun/line.h"

enum { TRIAL_SETS_BYTES = 8192 };

struct trial {
    uint32_t rank_count;
    char sets[TRIAL_SETS_BYTES]; /* for each rank in turn, a semicolon and its list of CPUs */
};

/* Runs so many ranks with these options, or as many as mpirun chooses for a rank_count of 0. Of
 * `command`, only the facts about mpirun are used. An error has mpirun's reason. */
int trial_place(const struct command_settings *command, const struct texts *options,
                uint32_t rank_count, struct trial *trial, struct error *error);

/* Returns whether a signal kills mpirun when it starts two programs. */
bool trial_crashes_at_colon(const struct command_settings *command);

#endif
