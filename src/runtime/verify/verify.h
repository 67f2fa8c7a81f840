/* verify.h - silent data corruption: a processor that computes a wrong bit and reports no error.
 *
 * Steps give the same bits whoever does them, so the workers can check each other between two
 * steps, without the controller:
 *
 *   compare  Every so many steps the workers gather their states' checksums. If all are equal,
 *            each worker keeps a copy of that state: it is the verified one.
 *   repeat   If checksums differ, all go back to the verified state and do the steps again, in
 *            another order of ranks.
 *   double   Every so many steps one step is done twice, the second time with fewer workers or in
 *            another order, so that others compute each subtask. Each contribution to a sum has to
 *            have the same checksum as before, and so has the state.
 *   judge    core/verdict.h names the culprit. That worker ends itself, which is a loss like any
 *            other, and the others go on from the verified state.
 *
 * A spawned worker proves itself: its first step is doubled, and counts only if the others compute
 * its subtasks alike. So is the first step of a program whose setup may have used its rank.
 *
 * Sharded state is only doubled. The second time each worker passes its shard to a neighbour, and
 * each shard has to end with the same checksum. A loss goes back to the copies, as any other does.
 *
 * A repeated step looks to the program like one after a loss. A change of the lineup ends the
 * running trial; the new epoch begins with a comparison. All workers come to each decision at the
 * same step, since it follows from values that they have gathered. */
#ifndef RUNTIME_VERIFY_H
#define RUNTIME_VERIFY_H

#include "mpi/sum_exchange.h"
#include "runtime/controller/control.h"

struct verify;

/* Reads ONWARD_VERIFY. ow->verify stays NULL where nothing is to be verified. Without the variable,
 * only proofs are made. */
int verify_create(struct onward *ow);
void verify_release(struct onward *ow);

/* Allocates the copy of the verified state early. Otherwise the first comparison allocates it. */
void verify_prepare(struct onward *ow);

/* Call this when an epoch has opened and this member has its role. */
void verify_opened(struct onward *ow);
/* Call this before an epoch change. Takes back a step whose proof is not complete. */
void verify_leave_proof(struct onward *ow);
/* Adds the findings of verification to this member's report in an epoch change. */
void verify_report(const struct onward *ow, struct change_report *report);

enum verify_way {
    VERIFY_GO = 1, /* nothing to do: go on as usual */
    VERIFY_STEP,   /* do a step at once, in the role that ow->role says now */
    VERIFY_WAIT    /* begin no step: a change or the task's end is coming */
};

/* Call this between two steps. It is collective over the team when a comparison is due. */
enum verify_way verify_between_steps(struct onward *ow);

/* Repeated steps must have the shares of the first pass, so shares change only at a verified state.
 * verify_prepare_deal makes a comparison due at once. All workers call it at the same step. */
void verify_prepare_deal(struct onward *ow);
bool verify_allows_deal(const struct onward *ow);
/* These return whether the running step belongs to a trial, and to one of a doubled step. */
bool verify_is_in_trial(const struct onward *ow);
bool verify_is_doubling(const struct onward *ow);
/* Returns whether the shards come from a doubled step that is not judged yet. They must not be
 * copied then. */
bool verify_doubts_shards(const struct onward *ow);

/* Returns the checksum of this worker's current state, or 0 if verification is off. The call is not
 * collective. */
uint64_t verify_sum_of_state(const struct onward *ow);
/* Asks the workers to compare their states at their next meeting (a collective exchange between two
 * steps). */
void verify_want_comparison(struct onward *ow);

#define VERIFY_REPLICAS_RULE                                                                       \
    "each worker has to update a replicated array alike, and not rank 0 alone"
/* Checks that rule without --verify. Call this between two steps. It is collective, and returns
 * false after a loss. */
bool verify_compare_replicas(struct onward *ow);
void verify_report_replicas(const struct onward *ow, struct change_report *report);

/* Returns whether this is a doubled step, which compares each subtask's own contribution. */
bool verify_wants_each_subtask(const struct onward *ow);
/* Call this before a contribution is added to a sum; in a doubled step it records the checksum.
 * Returns the contribution, or a corrupted one if --inject asks for a flip. */
const void *verify_contribution(struct onward *ow, struct sum *sum, uint32_t subtask,
                                const void *contribution);
/* Call this just before a sum ends. Logs a checksum of this worker's contributions; in a doubled
 * step it only counts the sum. */
void verify_sum(struct onward *ow, const struct sum *sum);

#endif
