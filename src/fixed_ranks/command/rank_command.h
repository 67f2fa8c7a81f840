/* rank_command.h - the context and the callback of a rank's struct runner_settings. */
#ifndef FIXED_RANKS_RANK_COMMAND_H
#define FIXED_RANKS_RANK_COMMAND_H

#include "fixed_ranks/command/rank_logs.h"

/* The caller sets `settings`, and zeroes the rest. */
struct rank_command {
    const struct rank_settings *settings;
    struct texts arguments, environment; /* of the newest order */
    char logs[RANK_LOG_ERROR_FILE + 1][RUNNER_PATH_BYTES];
};

int rank_command_prepare(void *rank_command, const void *order, struct runner_launch *launch,
                         struct error *error);

#endif
