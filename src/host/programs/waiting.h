/* waiting.h - the waiting process: an onward-relay that has its libraries loaded, and forks relays.
 *
 * Loading libmpi takes half of the time that mpirun needs for a start. So each keeper runs one
 * `onward-relay --wait`, and onward-rank asks that process for a relay instead of executing one.
 * The relay gets onward-rank's environment, streams, directory and cores. It dies when the
 * connection closes, and the waiting process sends its wait status over that connection. */
#ifndef HOST_WAITING_H
#define HOST_WAITING_H

#include <stdbool.h>

#include "base/process/child.h"

#define RELAY_PROGRAM "onward-relay"
#define WAITING_OPTION "--wait"

/* The descriptors of WIRE_FORK, after the three standard streams. */
enum { WAITING_DIRECTORY = 3, WAITING_ENVIRONMENT, WAITING_FDS };

/* For the keeper: starts the waiting process, which lies beside the keeper's own file. Its standard
 * input is the socket that it listens at. After a failure child->pid stays 0. */
void waiting_start(struct child *child, const char *keeper_address, char *const *environment);

/* For onward-rank: gets a relay if `file` is onward-relay, and sets child->pid. Returns the
 * connection, or -1 if the caller has to execute the file itself. */
int waiting_ask(const char *file, struct child *child);

/* Sets child->ended and child->status if the relay has ended. Never blocks. */
void waiting_reap(int connection, struct child *child);

#endif
