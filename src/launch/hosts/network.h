/* network.h - which network carries the messages between hosts. */
#ifndef LAUNCH_NETWORK_H
#define LAUNCH_NETWORK_H

#include <stdbool.h>
#include <stddef.h>

#include "launch/hosts/command.h"

/* Lists this host's fast network devices, separated by blanks; the list may be empty. root is the
 * kernel's directory of device classes, normally /sys/class. */
void network_find(const char *root, char *devices, size_t devices_bytes);

/* Recovery in place needs the pml ob1. A site that uses UCX may have turned off the transports of
 * ob1, so that it reaches no peer. Its transport uct aborts a process whose peer is lost. In both
 * cases this returns a value for Open MPI's parameter btl, and otherwise NULL. */
const char *network_choose_transports(const char *mpirun);

/* Returns the words that complete "messages go over". If restarts is set, MPI chooses the network
 * as it would without onward. */
const char *network_text(const char *devices, const struct command_settings *command,
                         bool restarts);

#endif
