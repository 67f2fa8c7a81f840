/* member.h - one worker of a task with fixed ranks: follows its ranks from step to step. */
#ifndef FIXED_RANKS_MEMBER_H
#define FIXED_RANKS_MEMBER_H

#include "fixed_ranks/member/rank_process.h"
#include "runtime/member/handle.h"

/* A process has one member. Call this before the first lineup. */
struct member *member_open(struct onward *ow, struct rank_processes *processes);
/* Returns false if the task has ended instead. The ranks may have started either way. */
bool member_await_role(struct member *member);
/* Call this once the worker has its role. Returns when the task has ended, and the script is gone.
 * If a rank fails, this process ends in the same way. */
void member_work(struct member *member);

#endif
