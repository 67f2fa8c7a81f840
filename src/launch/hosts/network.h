/* network.h - which network carries the messages between hosts. */
#ifndef LAUNCH_NETWORK_H
#define LAUNCH_NETWORK_H

#include <stdbool.h>
#include <stddef.h>

#include "launch/hosts/command.h"

/* Lists this host's fast network devices, separated by blanks; the list may be empty. root is the
 * kernel's directory of device classes, normally /sys/class. */
void network_find(const char *root, char *devices, size_t devices_bytes);

/* Returns the words that complete "messages go over". If restarts is set, MPI chooses the network
 * as it would without onward. */
const char *network_text(const char *devices, const struct command_settings *command,
                         bool restarts);

#endif
