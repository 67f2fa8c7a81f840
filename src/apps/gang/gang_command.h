/* gang_command.h - the context and callbacks of a gang's struct runner_settings. */
#ifndef GANG_GANG_COMMAND_H
#define GANG_GANG_COMMAND_H

#include "apps/gang/gang.h"

struct gang_command;
struct gang_command *gang_command_create(const struct gang_settings *settings);
void gang_command_destroy(struct gang_command *command);
void gang_command_setup(void *gang_command, const void *run, size_t size);
int gang_command_prepare(void *gang_command, const void *order, struct runner_launch *launch,
                         struct error *error);

#endif
