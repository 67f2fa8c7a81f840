/* member.h - one worker of a task with fixed ranks: follows its ranks from step to step. */
#ifndef FIXED_RANKS_MEMBER_H
#define FIXED_RANKS_MEMBER_H

#include "fixed_ranks/member/rank_process.h"
#include "fixed_ranks/member/retries.h"
#include "runtime/member/handle.h"

/* Call this once the worker has its role. Returns when the task has ended, and the script is gone.
 * If a rank fails, this process ends in the same way. */
void member_work(struct onward *ow, struct rank_processes *processes, struct retries retries);

#endif
