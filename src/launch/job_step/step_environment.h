/* step_environment.h - keeps the environment that the user's line would have had without onward.
 *
 * onward sets variables for its own processes. A launcher that takes over also runs in a keeper's
 * job step, whose variables srun would take for options. So the first launcher puts the user's
 * values of all such variables aside, in one variable that its successors get. */
#ifndef LAUNCH_STEP_ENVIRONMENT_H
#define LAUNCH_STEP_ENVIRONMENT_H

#include "base/error.h"
#include "base/texts.h"

/* Call this before onward sets any variable, and not in a successor. */
int step_environment_keep(struct error *error);
/* Returns the user's environment. The caller clears it. */
struct texts step_environment_get(void);

#endif
