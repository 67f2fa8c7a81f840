/* observe.h - watches mpirun, the keepers and the run directory, and tells the supervisor. */
#ifndef LAUNCH_OBSERVE_H
#define LAUNCH_OBSERVE_H

#include "launch/hosts/keepers.h"

struct supervision;

/* Returns the calls by which the keepers' news reach the supervisor. */
struct keepers_listener observe_keepers(struct supervision *s);

/* Waits for news, for a twentieth of a second at most, and passes them on. */
void observe(struct supervision *s);

/* Reads the task's status and shows its new events. */
void observe_files(struct supervision *s);

#endif
