/* test_verdict.c - who is found wrong, by a model of a program on 1 to 5 workers: each subtask
 * contributes what follows from the state of the worker that does it, and each state moves by the
 * total. A fault hits a processor in one pass or always; or the program itself is the reason. */
#include <check.h>
#include <string.h>

#include "core/lineup.h"
#include "core/rhythm.h"
#include "core/verdict.h"
#include "run_suite.h"

enum { MOST_WORKERS = 5, SUBTASKS = 7, STEPS = 4, SUMS = 2, STATE_SUMS = STEPS * SUMS };

enum cause {
    CAUSE_NONE,
    CAUSE_STATE,        /* a bit of a state, before a step */
    CAUSE_OTHER_STATE,  /* a bit that no contribution depends on */
    CAUSE_CONTRIBUTION, /* a contribution, once */
    CAUSE_UPDATE,       /* a state, by the last update of a pass */
    CAUSE_ALWAYS,       /* each contribution and update of the worker */
    CAUSE_RANK,         /* contributions follow the rank */
    CAUSE_RANK_STATE,   /* the state of rank 0 has something of its own */
    CAUSE_SIZE,         /* the sum follows the number of workers */
    CAUSE_KEPT,         /* something is not restored between the passes */
    CAUSE_TIME          /* each state has the time in it */
};

struct model {
    enum cause cause;
    uint32_t worker, pass; /* whom it hits, and in which pass */
    bool is_doubled;
    uint32_t size, min_workers, round;
    uint64_t states[MOST_WORKERS], others[MOST_WORKERS]; /* of no contribution */
    uint64_t kept, clock;
    uint64_t sums[VERDICT_MAX_PASSES][MOST_WORKERS + SUMS * SUBTASKS];
    uint64_t parts[VERDICT_MAX_PASSES][STATE_SUMS][MOST_WORKERS]; /* what a rank contributed */
};

static uint64_t mix(uint64_t a, uint64_t b)
{
    uint64_t x = (a ^ (b + 0x9e3779b97f4a7c15u + (a << 6) + (a >> 2))) * 0xbf58476d1ce4e5b9u;
    return (x ^ x >> 29) | 1;
}

static bool strikes(const struct model *model, enum cause cause, uint32_t pass, uint32_t worker)
{
    bool always =
        model->cause == CAUSE_ALWAYS && cause != CAUSE_STATE && cause != CAUSE_OTHER_STATE;
    return worker == model->worker && (always || (model->cause == cause && model->pass == pass));
}

static uint64_t contribute(const struct model *model, uint32_t pass, uint32_t worker, uint32_t rank,
                           uint32_t subtask, uint32_t sum)
{
    uint64_t value = mix(mix(model->states[worker], subtask), sum);
    bool is_hit = strikes(model, CAUSE_CONTRIBUTION, pass, worker) &&
                  (model->cause == CAUSE_ALWAYS || sum == 1);
    if (model->cause == CAUSE_RANK)
        value = mix(value, rank);
    return is_hit ? value ^ 64 : value;
}

/* Adds up one sum of a step, and notes what the verdict needs. */
static uint64_t add_up(struct model *model, const struct verdict_trial *trial, uint32_t pass,
                       uint32_t sum)
{
    struct verdict_lineup lineup = verdict_plan(trial, pass);
    uint32_t size = verdict_size(trial, &lineup);
    uint64_t total = model->cause == CAUSE_SIZE ? size : 0;
    for (uint32_t k = 0; k < SUBTASKS; k++) {
        uint32_t rank = lineup_owner(SUBTASKS, size, k);
        uint32_t worker = verdict_worker(trial, &lineup, rank);
        ck_assert_int_eq(verdict_rank(trial, &lineup, worker), (int)rank);
        uint64_t value = contribute(model, pass, worker, rank, k, sum);
        total += value;
        model->parts[pass][sum][rank] = mix(model->parts[pass][sum][rank], value);
        if (sum < SUMS)
            model->sums[pass][trial->size + sum * SUBTASKS + k] = value;
    }
    return total;
}

static void do_step(struct model *model, const struct verdict_trial *trial, uint32_t pass,
                    uint32_t step, bool is_last)
{
    struct verdict_lineup lineup = verdict_plan(trial, pass);
    uint64_t total = add_up(model, trial, pass, SUMS * step);
    for (uint32_t w = 0; w < trial->size; w++) /* the second sum follows from the first */
        if (verdict_rank(trial, &lineup, w) >= 0)
            model->states[w] = mix(model->states[w], total);
    total = add_up(model, trial, pass, SUMS * step + 1);
    model->kept = mix(model->kept, total);
    for (uint32_t w = 0; w < trial->size; w++) {
        int32_t rank = verdict_rank(trial, &lineup, w);
        if (rank < 0)
            continue;
        model->states[w] = mix(model->states[w], total);
        model->others[w] = mix(model->others[w], 1);
        if (model->cause == CAUSE_KEPT)
            model->states[w] = mix(model->states[w], model->kept);
        if (model->cause == CAUSE_TIME)
            model->others[w] = mix(model->others[w], model->clock++);
        if (model->cause == CAUSE_RANK_STATE && rank == 0)
            model->others[w] ^= 8;
        if (strikes(model, CAUSE_UPDATE, pass, w) && (is_last || model->cause == CAUSE_ALWAYS))
            model->states[w] ^= 32;
    }
}

static void do_pass(struct model *model, const struct verdict_trial *trial, uint32_t pass)
{
    struct verdict_lineup lineup = verdict_plan(trial, pass);
    uint32_t steps = model->is_doubled ? 1 : STEPS;
    for (uint32_t w = 0; w < trial->size; w++) {
        model->states[w] = model->others[w] = 77;
        if (strikes(model, CAUSE_STATE, pass, w))
            model->states[w] ^= 1024;
        if (strikes(model, CAUSE_OTHER_STATE, pass, w))
            model->others[w] ^= 1024;
    }
    for (uint32_t step = 0; step < steps; step++)
        do_step(model, trial, pass, step, step + 1 == steps);
    for (uint32_t w = 0; w < trial->size; w++)
        model->sums[pass][w] =
            verdict_rank(trial, &lineup, w) < 0 ? 0 : mix(model->states[w], model->others[w]);
}

/* As the workers find it: the first sum to which the passes did not contribute the same. */
static uint32_t find_suspect(const struct model *model)
{
    for (uint32_t sum = 0; sum < STATE_SUMS; sum++) {
        uint32_t wrong = VERDICT_NONE, count = 0;
        for (uint32_t rank = 0; rank < model->size; rank++)
            if (model->parts[0][sum][rank] != model->parts[1][sum][rank]) {
                wrong = rank;
                count++;
            }
        if (count > 0)
            return count == 1 ? wrong : VERDICT_NONE;
    }
    return VERDICT_NONE;
}

static struct verdict play(struct model *model)
{
    static struct verdict_opinion opinions[MOST_WORKERS * VERDICT_MAX_PASSES];
    struct verdict_trial trial = {.size = model->size,
                                  .min_workers = model->min_workers,
                                  .subtask_count = SUBTASKS,
                                  .is_doubled = model->is_doubled,
                                  .sum_count = model->is_doubled ? SUMS : 0,
                                  .round = model->round,
                                  .suspect = VERDICT_NONE,
                                  .opinions = opinions};
    struct verdict verdict = {.kind = VERDICT_AGAIN};
    while (verdict.kind == VERDICT_AGAIN) {
        ck_assert_uint_lt(trial.pass_count, VERDICT_MAX_PASSES);
        do_pass(model, &trial, trial.pass_count);
        trial.sums[trial.pass_count] = model->sums[trial.pass_count];
        trial.pass_count++;
        if (trial.pass_count == 2)
            trial.suspect = find_suspect(model);
        verdict = verdict_judge(&trial);
    }
    return verdict;
}

static struct verdict play_one(enum cause cause, bool is_doubled, uint32_t size, uint32_t worker,
                               uint32_t pass, uint32_t variant)
{
    struct model model = {.cause = cause,
                          .worker = worker,
                          .pass = pass,
                          .is_doubled = is_doubled,
                          .size = size,
                          .min_workers = variant / 2 ? size : 1,
                          .round = variant % 2};
    return play(&model);
}

/* Every worker, every number of workers, with and without one that is left out. */
#define FOR_EACH(size, worker, variant)                                                            \
    for (uint32_t size = 1; size <= MOST_WORKERS; size++)                                          \
        for (uint32_t worker = 0; worker < size; worker++)                                         \
            for (uint32_t variant = 0; variant < 4; variant++)

#define EXPECT(verdict, expected, size, worker, variant)                                           \
    ck_assert_msg((verdict).kind == (expected), "%u workers, worker %u, variant %u: %u", size,     \
                  worker, variant, (verdict).kind)

START_TEST(finds_nothing_where_nothing_is)
{
    FOR_EACH(size, worker, variant)
    for (int doubled = 0; doubled < 2; doubled++) {
        struct verdict verdict = play_one(CAUSE_NONE, doubled, size, worker, 0, variant);
        EXPECT(verdict, VERDICT_AGREED, size, worker, variant);
    }
}
END_TEST

static const enum cause single_faults[] = {CAUSE_STATE, CAUSE_OTHER_STATE, CAUSE_UPDATE,
                                           CAUSE_CONTRIBUTION};

/* A wrong contribution alone makes all states wrong in the same way: only a doubled step shows it.
 */
START_TEST(finds_a_wrong_state)
{
    FOR_EACH(size, worker, variant)
    {
        if (size == 1)
            continue;
        struct verdict verdict = play_one(single_faults[_i], false, size, worker, 0, variant);
        EXPECT(verdict, VERDICT_WORKER, size, worker, variant);
        ck_assert_uint_eq(verdict.worker, worker);
        ck_assert_uint_eq(verdict.subtask, VERDICT_NONE);
    }
}
END_TEST

START_TEST(finds_a_wrong_bit_in_a_doubled_step)
{
    FOR_EACH(size, worker, variant)
    for (uint32_t pass = 0; pass < 2; pass++) {
        struct verdict verdict = play_one(single_faults[_i], true, size, worker, pass, variant);
        bool is_out = verdict.kind == VERDICT_AGREED && pass == 1 && size > 1;
        bool may_miss = is_out && variant < 2 && worker == (variant == 1 ? 0 : size - 1);
        if (may_miss)
            continue; /* it was left out of that pass */
        EXPECT(verdict, VERDICT_WORKER, size, worker, variant);
        ck_assert_uint_eq(verdict.worker, worker);
    }
}
END_TEST

/* With two workers nobody can say whose processor it is that always computes something else. */
START_TEST(finds_who_is_always_wrong)
{
    FOR_EACH(size, worker, variant)
    for (int doubled = 0; doubled < 2 && size > 1; doubled++) {
        struct verdict verdict = play_one(CAUSE_ALWAYS, doubled, size, worker, 0, variant);
        EXPECT(verdict, size == 2 ? VERDICT_UNCLEAR : VERDICT_WORKER, size, worker, variant);
        if (size > 2)
            ck_assert_uint_eq(verdict.worker, worker);
    }
}
END_TEST

static const struct {
    enum cause cause;
    bool is_doubled, by_lineup;
} programs[] = {{CAUSE_RANK, true, true},        {CAUSE_SIZE, true, true},
                {CAUSE_KEPT, true, false},       {CAUSE_TIME, true, false},
                {CAUSE_RANK_STATE, true, false}, {CAUSE_RANK_STATE, false, false},
                {CAUSE_TIME, false, false}};

START_TEST(tells_the_program)
{
    FOR_EACH(size, worker, variant)
    {
        enum cause cause = programs[_i].cause;
        bool follows_size = cause == CAUSE_RANK || cause == CAUSE_SIZE;
        struct verdict verdict = play_one(cause, programs[_i].is_doubled, size, 0, 0, variant);
        if (size == 1 && (cause == CAUSE_RANK_STATE || !programs[_i].is_doubled || follows_size))
            continue;
        if (follows_size && variant >= 2) /* no pass has fewer workers */
            EXPECT(verdict, VERDICT_AGREED, size, worker, variant);
        else
            EXPECT(verdict, VERDICT_PROGRAM, size, worker, variant);
        if (verdict.kind == VERDICT_PROGRAM)
            ck_assert_int_eq(verdict.by_lineup, programs[_i].by_lineup);
    }
}
END_TEST

/* Each pass has the states of two workers, and the contributions of their two subtasks. Worker 1 is
 * the newcomer, which gives no contribution in the third pass. */
static const struct {
    uint64_t sums[3][4];
    uint32_t pass_count;
    uint8_t kind;
} proofs[] = {
    {{{9, 9, 1, 2}, {9, 9, 1, 2}}, 2, VERDICT_AGREED},
    {{{9, 9, 1, 3}, {8, 8, 4, 2}, {9, 9, 1, 0}}, 3, VERDICT_SETUP},   /* other constants */
    {{{9, 9, 1, 3}, {8, 8, 4, 2}, {7, 7, 1, 0}}, 3, VERDICT_SETUP},   /* and others each time */
    {{{9, 8, 1, 2}, {9, 8, 1, 2}, {9, 8, 1, 0}}, 3, VERDICT_SETUP},   /* another update */
    {{{9, 9, 0, 0}, {8, 8, 0, 0}, {9, 9, 0, 0}}, 3, VERDICT_SETUP},   /* the program's own sum */
    {{{9, 9, 1, 2}, {8, 8, 3, 4}, {7, 7, 5, 0}}, 3, VERDICT_PROGRAM}, /* it never repeats */
    {{{9, 9, 0, 0}, {8, 8, 0, 0}, {7, 7, 0, 0}}, 3, VERDICT_PROGRAM}};

START_TEST(judges_a_proof)
{
    struct verdict_opinion opinions[2 * VERDICT_MAX_PASSES];
    struct verdict_trial trial = {.size = 2,
                                  .min_workers = 1,
                                  .subtask_count = 2,
                                  .is_doubled = true,
                                  .is_proof = true,
                                  .sum_count = 1,
                                  .opinions = opinions};
    while (trial.pass_count < proofs[_i].pass_count) {
        trial.sums[trial.pass_count] = proofs[_i].sums[trial.pass_count];
        ck_assert_uint_eq(verdict_plan(&trial, trial.pass_count++).left_out, VERDICT_NONE);
        ck_assert_int_eq(verdict_judge(&trial).kind, trial.pass_count < proofs[_i].pass_count
                                                         ? VERDICT_AGAIN
                                                         : proofs[_i].kind);
    }
}
END_TEST

START_TEST(reads_a_rhythm)
{
    int64_t every = 5;
    ck_assert(rhythm_parse("off", &every) && every == RHYTHM_OFF);
    ck_assert(rhythm_parse("auto", &every) && every == RHYTHM_AUTO);
    ck_assert(rhythm_parse("300", &every) && every == 300);
    ck_assert(!rhythm_parse("", &every) && !rhythm_parse("0", &every));
    ck_assert(!rhythm_parse("-1", &every) && !rhythm_parse("3x", &every));
}
END_TEST

START_TEST(keeps_a_rhythm)
{
    struct rhythm_costs costs = {.step_ns = 10000000, .compare_ns = 1000000, .open_ns = 1};
    ck_assert_int_eq(rhythm_next_comparison(30, 0, &costs), 30);
    ck_assert_int_eq(rhythm_next_comparison(30, 30, &costs), 60);
    ck_assert_int_eq(rhythm_next_doubled(30, 31, &costs), 60);
    double share = 1.0 / (double)(rhythm_next_comparison(RHYTHM_AUTO, 50, &costs) - 50) / 10;
    ck_assert(share > 0 && share <= 0.0003);
    costs.double_ns = 20000000;
    share = 2.0 / (double)(rhythm_next_doubled(RHYTHM_AUTO, 50, &costs) - 50);
    ck_assert(share > 0 && share <= 0.0006);
    costs.open_ns = (int64_t)1 << 60;
    ck_assert_int_eq(rhythm_next_doubled(RHYTHM_AUTO, 0, &costs), 60001); /* ten minutes */
}
END_TEST

/* Judges a doubled step of sharded state. A faulty worker spoils its own shard in the passes of
 * `passes` (a bit for each), and with `spreads` all others too. */
static struct verdict judge_shards(uint32_t size, uint32_t faulty, unsigned passes, bool spreads)
{
    uint64_t sums[VERDICT_MAX_PASSES][2 * MOST_WORKERS] = {{0}};
    struct verdict_opinion opinions[MOST_WORKERS * VERDICT_MAX_PASSES];
    struct verdict_trial trial = {.size = size,
                                  .min_workers = 1,
                                  .subtask_count = size,
                                  .is_doubled = true,
                                  .is_of_shards = true,
                                  .sum_count = 1,
                                  .opinions = opinions};
    struct verdict verdict = {.kind = VERDICT_AGAIN};
    for (uint32_t pass = 0; verdict.kind == VERDICT_AGAIN; pass++) {
        ck_assert_uint_lt(pass, VERDICT_MAX_PASSES);
        struct verdict_lineup lineup = verdict_plan(&trial, pass);
        ck_assert_uint_eq(verdict_size(&trial, &lineup), size);
        for (uint32_t shard = 0; shard < size; shard++) {
            bool is_hit =
                passes >> pass & 1 && (spreads || verdict_worker(&trial, &lineup, shard) == faulty);
            sums[pass][size + shard] = mix(shard, is_hit ? pass + 1 : 0);
        }
        trial.sums[pass] = sums[pass];
        trial.pass_count = pass + 1;
        verdict = verdict_judge(&trial);
    }
    return verdict;
}

START_TEST(finds_wrong_bits_in_shards)
{
    static const unsigned passes[] = {1, 2, 63};
    uint32_t size = (uint32_t)_i;
    ck_assert_int_eq(judge_shards(size, 0, 0, false).kind, VERDICT_AGREED);
    for (uint32_t faulty = 0; faulty < size; faulty++)
        for (int i = 0; i < 3; i++) {
            struct verdict verdict = judge_shards(size, faulty, passes[i], false);
            ck_assert_int_eq(verdict.kind, VERDICT_WORKER);
            ck_assert_uint_eq(verdict.worker, faulty);
            ck_assert_int_eq(judge_shards(size, faulty, passes[i], true).kind,
                             i < 2 ? VERDICT_SOMEBODY : VERDICT_PROGRAM);
        }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core_verdict");
    TCase *tests = tcase_create("verdict");
    tcase_add_test(tests, finds_nothing_where_nothing_is);
    tcase_add_loop_test(tests, finds_a_wrong_state, 0, 3);
    tcase_add_loop_test(tests, finds_a_wrong_bit_in_a_doubled_step, 0, 4);
    tcase_add_test(tests, finds_who_is_always_wrong);
    tcase_add_loop_test(tests, tells_the_program, 0, (int)(sizeof programs / sizeof *programs));
    tcase_add_loop_test(tests, finds_wrong_bits_in_shards, 2, MOST_WORKERS + 1);
    tcase_add_loop_test(tests, judges_a_proof, 0, sizeof proofs / sizeof *proofs);
    tcase_add_test(tests, reads_a_rhythm);
    tcase_add_test(tests, keeps_a_rhythm);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
