/* farm_command.h - the callback of a farm's struct runner_settings. */
#ifndef FARM_FARM_COMMAND_H
#define FARM_FARM_COMMAND_H

#include "host/runner/runner.h"

/* The context is the struct farm_settings. */
int farm_commands_prepare(void *settings, const void *item, struct runner_launch *launch,
                          struct error *error);
/* Splits a simple command into at most max words, in place, and ends `words` with NULL. Returns
 * false if the command needs a shell. */
bool farm_split(char *command, char **words, int max);

#endif
