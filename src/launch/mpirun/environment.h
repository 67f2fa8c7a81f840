/* environment.h - the part of the user's environment that all hosts get. */
#ifndef LAUNCH_ENVIRONMENT_H
#define LAUNCH_ENVIRONMENT_H

#include <jansson.h>
#include <stdbool.h>

/* Returns whether a NAME=VALUE of this process holds on other hosts too. */
bool environment_is_shared(const char *pair);

/* Lists the shared variables for the keepers (host/keeper/channel.h). They travel through the
 * keeper's connection, because anybody can read a command line. Returns NULL if out of memory. */
json_t *environment_list(void);

#endif
