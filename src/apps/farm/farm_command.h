/* farm_command.h - the context and callbacks of a farm's struct runner_settings. */
#ifndef FARM_FARM_COMMAND_H
#define FARM_FARM_COMMAND_H

#include "host/runner/runner.h"

struct farm_commands;
struct farm_commands *farm_commands_create(char *shell);
void farm_commands_destroy(struct farm_commands *commands);
void farm_commands_setup(void *farm_commands, const void *run, size_t size);
int farm_commands_prepare(void *farm_commands, const void *item, struct runner_launch *launch,
                          struct error *error);
/* Splits a simple command into at most max words, in place, and ends `words` with NULL. Returns
 * false if the command needs a shell. */
bool farm_split(char *command, char **words, int max);

#endif
