/* control_inputs.h - without a launcher, the first controller compares the task's inputs with the
 * stored ones (store/inputs/inputs.h). It takes them from its own command line. */
#ifndef RUNTIME_CONTROL_INPUTS_H
#define RUNTIME_CONTROL_INPUTS_H

#include "runtime/member/handle.h"
#include "store/inputs/inputs.h"

/* Collects the inputs, and applies ONWARD_IF_CHANGED to a stored task. Call it before the run
 * directory is opened. The caller destroys *inputs, also after a failure. */
int control_admit_inputs(struct onward *ow, struct inputs **inputs);

/* Stores the inputs, and says so if the task goes on from an earlier run. */
void control_keep_inputs(struct onward *ow);

#endif
