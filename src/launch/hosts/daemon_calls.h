/* daemon_calls.h - passes the requests of mpirun's agents to the keepers, and the answers back
 * (host/keeper/daemon_agent.h). Only keepers.c calls these functions. */
#ifndef LAUNCH_DAEMON_CALLS_H
#define LAUNCH_DAEMON_CALLS_H

#include "launch/hosts/keepers.h"

/* Accepts new callers, and forwards the requests that have arrived. */
void daemon_calls_take(struct keepers *keepers);
/* Passes a keeper's report of a daemon's exit status to the caller that waits for it. */
void daemon_calls_answer(struct keepers *keepers, uint32_t host, const json_t *message);
/* Hangs up on the callers for one host, whose mpirun is gone or must learn of the loss. */
void daemon_calls_forget(struct keepers *keepers, uint32_t host, bool keeps_newest);

#endif
