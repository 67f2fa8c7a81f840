/* verdict.c - see verdict.h. */
#include "core/verdict.h"

#include <string.h>

#include "core/lineup.h"

/* A difference in a doubled step is judged after four passes. By then each of the two lineups has
 * run with two orders of the workers. */
enum { DOUBLED_PASSES = 4 };

static bool leaves_one_out(const struct verdict_trial *trial)
{
    return trial->is_doubled && !trial->is_of_shards && !trial->is_proof && trial->size > 1 &&
           trial->size > trial->min_workers;
}

struct verdict_lineup verdict_plan(const struct verdict_trial *trial, uint32_t pass)
{
    uint32_t pair = pass / 2;
    if (trial->is_proof)
        return (struct verdict_lineup){VERDICT_NONE, pass % 2};
    if (!leaves_one_out(trial))
        return (struct verdict_lineup){VERDICT_NONE, pass % trial->size};
    if (pass % 2 == 0)
        return (struct verdict_lineup){VERDICT_NONE, pair % trial->size};
    bool is_first = (trial->size == 2 ? trial->round + pair : trial->round) % 2 == 1;
    return (struct verdict_lineup){is_first ? 0 : trial->size - 1, (pair + 1) % (trial->size - 1)};
}

uint32_t verdict_size(const struct verdict_trial *trial, const struct verdict_lineup *lineup)
{
    return lineup->left_out == VERDICT_NONE ? trial->size : trial->size - 1;
}

int32_t verdict_rank(const struct verdict_trial *trial, const struct verdict_lineup *lineup,
                     uint32_t worker)
{
    if (worker == lineup->left_out)
        return -1;
    return (int32_t)((worker + lineup->turn) % verdict_size(trial, lineup));
}

uint32_t verdict_worker(const struct verdict_trial *trial, const struct verdict_lineup *lineup,
                        uint32_t rank)
{
    uint32_t size = verdict_size(trial, lineup), worker = (rank + size - lineup->turn) % size;
    return worker == lineup->left_out ? size : worker; /* without worker 0, workers are 1 to size */
}

/* Returns whether the workers other than `worker` gave at least one opinion, and all agree. An
 * opinion is one worker's checksum of a value in one pass. */
static bool others_agree(const struct verdict_opinion *opinions, uint32_t count, uint32_t worker)
{
    const struct verdict_opinion *first = NULL;
    for (uint32_t i = 0; i < count; i++) {
        if (opinions[i].worker == worker)
            continue;
        if (!first)
            first = &opinions[i];
        if (opinions[i].sum != first->sum)
            return false;
    }
    return first != NULL;
}

/* Judges a lone worker whose results differ. Blames the worker if one result has a majority, and
 * otherwise the program. */
static struct verdict judge_alone(const struct verdict_opinion *opinions, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t same = 0;
        for (uint32_t k = 0; k < count; k++)
            same += opinions[k].sum == opinions[i].sum;
        if (2 * same > count)
            return (struct verdict){.kind = VERDICT_WORKER, .worker = opinions[0].worker};
    }
    return (struct verdict){.kind = VERDICT_PROGRAM};
}

/* Judges the first `count` opinions. Only two workers can be the faulty one: the one that gave the
 * first opinion, and the one that first contradicted it. */
static struct verdict judge_opinions(const struct verdict_trial *trial, uint32_t count)
{
    const struct verdict_opinion *opinions = trial->opinions;
    uint32_t other = 1;
    while (other < count && opinions[other].sum == opinions[0].sum)
        other++;
    if (other >= count)
        return (struct verdict){.kind = VERDICT_AGREED};
    if (trial->size == 1)
        return judge_alone(opinions, count);
    uint32_t a = opinions[0].worker, b = opinions[other].worker;
    bool may_be_a = others_agree(opinions, count, a), may_be_b = others_agree(opinions, count, b);
    if (!may_be_a && !may_be_b)
        return (struct verdict){.kind = VERDICT_PROGRAM};
    bool is_clear = a == b || !may_be_a || !may_be_b;
    return (struct verdict){.kind = is_clear ? VERDICT_WORKER : VERDICT_UNCLEAR,
                            .worker = may_be_b ? b : a};
}

static struct verdict judge_states(const struct verdict_trial *trial, uint32_t first_pass,
                                   uint32_t end_pass)
{
    uint32_t count = 0;
    for (uint32_t pass = first_pass; pass < end_pass; pass++)
        for (uint32_t worker = 0; worker < trial->size; worker++)
            if (trial->sums[pass][worker] != 0)
                trial->opinions[count++] =
                    (struct verdict_opinion){worker, trial->sums[pass][worker]};
    return judge_opinions(trial, count);
}

static uint64_t contribution(const struct verdict_trial *trial, uint32_t pass, uint32_t sum,
                             uint32_t subtask)
{
    return trial->sums[pass][trial->size + sum * trial->subtask_count + subtask];
}

static struct verdict judge_subtask(const struct verdict_trial *trial, uint32_t sum,
                                    uint32_t subtask)
{
    for (uint32_t pass = 0; pass < trial->pass_count; pass++) {
        struct verdict_lineup lineup = verdict_plan(trial, pass);
        uint32_t rank = lineup_owner(trial->subtask_count, verdict_size(trial, &lineup), subtask);
        trial->opinions[pass] = (struct verdict_opinion){verdict_worker(trial, &lineup, rank),
                                                         contribution(trial, pass, sum, subtask)};
    }
    struct verdict verdict = judge_opinions(trial, trial->pass_count);
    verdict.subtask = subtask;
    return verdict;
}

/* Combines the verdicts on two subtasks. If they blame different workers, the program is blamed
 * instead: a single fault does not hit two workers at once. */
static struct verdict join(struct verdict a, struct verdict b)
{
    if (a.kind == VERDICT_AGREED)
        return b;
    if (b.kind == VERDICT_AGREED || a.kind == VERDICT_PROGRAM)
        return a;
    if (b.kind == VERDICT_PROGRAM)
        return b;
    if (a.kind == VERDICT_WORKER && b.kind == VERDICT_WORKER && a.worker != b.worker)
        a.kind = VERDICT_PROGRAM;
    return a.kind == VERDICT_UNCLEAR ? b : a;
}

/* Judges a doubled step by the first sum that differs, since a wrong contribution corrupts
 * everything after it. The states decide only if no contribution differs. */
static struct verdict judge_step(const struct verdict_trial *trial)
{
    for (uint32_t sum = 0; sum < trial->sum_count; sum++) {
        struct verdict all = {.kind = VERDICT_AGREED};
        for (uint32_t k = 0; k < trial->subtask_count; k++)
            all = join(all, judge_subtask(trial, sum, k));
        if (all.kind != VERDICT_AGREED)
            return all;
    }
    struct verdict verdict = judge_states(trial, 0, trial->pass_count);
    verdict.subtask = VERDICT_NONE;
    return verdict;
}

/* Returns whether each pass gave the same values as the previous pass with the same number of
 * workers. */
static bool is_by_lineup(const struct verdict_trial *trial)
{
    if (!leaves_one_out(trial))
        return false;
    for (uint32_t pass = 2; pass < trial->pass_count; pass++) {
        if (judge_states(trial, pass, pass + 1).kind != VERDICT_AGREED)
            return false;
        uint64_t state = trial->opinions[0].sum;
        judge_states(trial, pass - 2, pass - 1);
        if (trial->opinions[0].sum != state)
            return false;
        for (uint32_t k = 0; k < trial->sum_count * trial->subtask_count; k++)
            if (contribution(trial, pass, 0, k) != contribution(trial, pass - 2, 0, k))
                return false;
    }
    return true;
}

/* Returns whether all passes but one gave the same shards. */
static bool has_one_odd_pass(const struct verdict_trial *trial)
{
    size_t bytes = trial->subtask_count * sizeof **trial->sums;
    for (uint32_t model = 0; model < 2; model++) {
        uint32_t odd = 0;
        for (uint32_t pass = 0; pass < trial->pass_count; pass++)
            odd += memcmp(trial->sums[pass] + trial->size, trial->sums[model] + trial->size,
                          bytes) != 0;
        if (odd == 1)
            return true;
    }
    return false;
}

static struct verdict judge_doubled(const struct verdict_trial *trial)
{
    struct verdict verdict = judge_step(trial);
    uint32_t passes = trial->pass_count;
    if (verdict.kind == VERDICT_AGREED    ? passes < 2
        : verdict.kind == VERDICT_UNCLEAR ? passes < VERDICT_MAX_PASSES
                                          : passes < DOUBLED_PASSES)
        verdict.kind = VERDICT_AGAIN;
    /* Within a step, messages carry one worker's wrong bit into the shards of others. */
    if (verdict.kind == VERDICT_PROGRAM && trial->is_of_shards && has_one_odd_pass(trial))
        verdict.kind = VERDICT_SOMEBODY;
    if (verdict.kind == VERDICT_PROGRAM)
        verdict.by_lineup = is_by_lineup(trial);
    return verdict;
}

/* Returns the one worker whose state differs from all others after a pass, or VERDICT_NONE. At
 * least two other workers must agree. */
static uint32_t odd_one(const struct verdict_trial *trial, uint32_t pass)
{
    struct verdict verdict = judge_states(trial, pass, pass + 1);
    return verdict.kind == VERDICT_WORKER ? verdict.worker : VERDICT_NONE;
}

/* Finds the worker that was wrong in the first pass. All agreed after the second pass, so that
 * state is right. If the wrong bit did not spread, only one first-pass state differs from it. */
static struct verdict judge_once_wrong(const struct verdict_trial *trial)
{
    uint64_t right = trial->sums[1][0];
    uint32_t wrong = VERDICT_NONE, count = 0;
    for (uint32_t worker = 0; worker < trial->size; worker++)
        if (trial->sums[0][worker] != right) {
            wrong = worker;
            count++;
        }
    if (count != 1)
        wrong = trial->suspect != VERDICT_NONE ? trial->suspect : odd_one(trial, 0);
    uint8_t kind = wrong == VERDICT_NONE ? VERDICT_SOMEBODY : VERDICT_WORKER;
    return (struct verdict){.kind = kind, .worker = wrong, .subtask = VERDICT_NONE};
}

/* Returns whether each worker (with by_rank: each rank) ended both passes with the same state. */
static bool is_repeated(const struct verdict_trial *trial, uint32_t pass, uint32_t other,
                        bool by_rank)
{
    struct verdict_lineup lineup = verdict_plan(trial, pass), before = verdict_plan(trial, other);
    for (uint32_t worker = 0; worker < trial->size; worker++) {
        uint32_t rank = (uint32_t)verdict_rank(trial, &lineup, worker);
        uint32_t same = by_rank ? verdict_worker(trial, &before, rank) : worker;
        if (trial->sums[pass][worker] != trial->sums[other][same])
            return false;
    }
    return true;
}

/* Judges a trial whose states differed after every pass. A team of two needs a third pass, in the
 * lineup of the first: a processor that always makes the same mistake repeats it then. */
static struct verdict judge_always_wrong(const struct verdict_trial *trial)
{
    struct verdict verdict = {.kind = VERDICT_PROGRAM, .is_lasting = true, .subtask = VERDICT_NONE};
    uint32_t odd = odd_one(trial, 0);
    if (odd != VERDICT_NONE && odd == odd_one(trial, 1)) {
        verdict.kind = VERDICT_WORKER;
        verdict.worker = odd;
    } else if (trial->size == 2 && !is_repeated(trial, 1, 0, true)) {
        if (trial->pass_count < 3)
            verdict.kind = VERDICT_AGAIN;
        else if (is_repeated(trial, 2, 0, false))
            verdict.kind = VERDICT_UNCLEAR;
    }
    return verdict;
}

static struct verdict judge_state(const struct verdict_trial *trial)
{
    uint32_t last = trial->pass_count - 1;
    bool is_agreed = judge_states(trial, last, last + 1).kind == VERDICT_AGREED;
    if (last == 0)
        return (struct verdict){.kind = is_agreed ? VERDICT_AGREED : VERDICT_AGAIN,
                                .subtask = VERDICT_NONE};
    if (!is_agreed)
        return judge_always_wrong(trial);
    if (last == 1)
        return judge_once_wrong(trial);
    return (struct verdict){.kind = VERDICT_SOMEBODY, .subtask = VERDICT_NONE};
}

/* A newcomer's bits may vary by themselves, and reach all states by the first sum. So only the
 * other workers' contributions to that sum count, if there are any. */
static bool repeats_own_bits(const struct verdict_trial *trial)
{
    bool has_contribution = false;
    for (uint32_t k = 0; k < trial->subtask_count; k++) {
        uint64_t again = contribution(trial, 2, 0, k);
        if (again != 0 && again != contribution(trial, 0, 0, k))
            return false;
        has_contribution |= again != 0;
    }
    return has_contribution ||
           !memcmp(trial->sums[0], trial->sums[2], trial->size * sizeof **trial->sums);
}

static struct verdict judge_proof(const struct verdict_trial *trial)
{
    struct verdict_trial first_two = *trial;
    first_two.pass_count = 2;
    if (trial->pass_count < 2)
        return (struct verdict){.kind = VERDICT_AGAIN};
    struct verdict verdict = judge_step(&first_two);
    if (verdict.kind != VERDICT_AGREED)
        verdict.kind = trial->pass_count < 3     ? VERDICT_AGAIN
                       : repeats_own_bits(trial) ? VERDICT_SETUP
                                                 : VERDICT_PROGRAM;
    return verdict;
}

struct verdict verdict_judge(const struct verdict_trial *trial)
{
    if (trial->is_proof)
        return judge_proof(trial);
    return trial->is_doubled ? judge_doubled(trial) : judge_state(trial);
}
