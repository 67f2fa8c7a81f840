/* fault.h - the faults of --inject that this process rehearses. Each happens once, also over
 * several incarnations. */
#ifndef RUNTIME_FAULT_H
#define RUNTIME_FAULT_H

#include "runtime/member/handle.h"

/* Parses options.inject. ONWARD_INJECTED names the faults that have already happened. */
int fault_open(struct onward *ow);

/* These hooks trigger the faults that are due. In order, they run at the start of a step, when the
 * program polls, and in a phase (enum inject_phase). The last runs in the controller after a
 * complete step. */
void fault_at_step(struct onward *ow);
void fault_at_progress(struct onward *ow);
void fault_at_phase(struct onward *ow, int phase);
void fault_of_controller(struct onward *ow, int64_t best_step);
/* Whether a bit of the next contribution is to be flipped. */
bool fault_flips_contribution(struct onward *ow);

#endif
