/* member.h - one worker of `onward torchrun`: follows its script from step to step. */
#ifndef FIXED_RANKS_MEMBER_H
#define FIXED_RANKS_MEMBER_H

#include "fixed_ranks/rank_process.h"
#include "fixed_ranks/retries.h"
#include "runtime/member/handle.h"

/* Call this once the worker has its role. Returns when the task has ended, and the script is gone.
 * If the script fails, this process ends in the same way. */
void member_work(struct onward *ow, struct rank_process *process, struct retries retries);

#endif
