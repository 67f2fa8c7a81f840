/* early.h - starts the next incarnation on the hosts that are believed to be alive, while the hosts
 * are still being probed. */
#ifndef LAUNCH_EARLY_H
#define LAUNCH_EARLY_H

#include <stdbool.h>

struct supervisor;

/* Returns false if no incarnation was started. */
bool early_begin(struct supervisor *s);
/* Call this once the hosts have answered. Returns true if the early start may continue; otherwise
 * it ends that start. */
bool early_settle(struct supervisor *s, bool wanted);

#endif
