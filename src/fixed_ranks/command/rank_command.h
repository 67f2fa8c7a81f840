/* rank_command.h - the context and callbacks of a rank's struct runner_settings. */
#ifndef FIXED_RANKS_RANK_COMMAND_H
#define FIXED_RANKS_RANK_COMMAND_H

#include "fixed_ranks/command/rank_settings.h"

struct rank_command;
struct rank_command *rank_command_create(const struct rank_settings *settings);
void rank_command_destroy(struct rank_command *command);
void rank_command_setup(void *rank_command, const void *run, size_t size);
int rank_command_prepare(void *rank_command, const void *order, struct runner_launch *launch,
                         struct error *error);

#endif
