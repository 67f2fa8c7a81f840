/* verify.c - when the workers meet to verify their work, and what they gather then; see verify.h.
 */
#include "runtime/verify/verify.h"
#include "runtime/member/fault.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/state/read_only.h"
#include "runtime/state/shards.h"
#include "runtime/verify/verify_parts.h"

/* A meeting is a collective exchange between two steps, which takes the maximum of each of these
 * values. MINUS_ values are negated to get a minimum. In a comparison, the checksums of a struct
 * verdict_trial follow. */
enum {
    LACKS_ROOM,
    BY_LINEUP,
    BY_PROCESSOR,
    PROCESSOR,
    MINUS_PROCESSOR,
    WRONG_COUNT,
    WANTS_COMPARISON,
    MINUS_STEP_NS,
    COMPARE_NS,
    DOUBLE_NS,
    OPEN_NS,
    UNPROVEN_MEMBER,
    HAS_REFERENCE,
    HEAD_COUNT
};

/* Between comparisons the workers meet briefly to measure the duration of a step again. The first
 * meeting comes after FIRST_TALK_STEPS steps. */
static const int64_t talk_pause_ns = 500000000;
enum { FIRST_TALK_STEPS = 4, MEETING_NS = 30000 };

/* The log reads only as much of each sum as takes 1/5000 of a step, at 10 bytes per nanosecond. */
enum { LOG_DIVISOR = 500, LEAST_LOG_BYTES = 2048 };

int verify_create(struct onward *ow)
{
    const char *text = getenv("ONWARD_VERIFY");
    int64_t every = RHYTHM_OFF;
    if (text && *text && !rhythm_parse(text, &every))
        return error_set(&ow->error, ONWARD_ERR_INPUT,
                         "environment variable ONWARD_VERIFY is '%s', expected auto, off or a "
                         "number of steps",
                         text);
    bool only_proves = !(text && *text) && ow->options.replace == ONWARD_REPLACE_SPAWN;
    if ((every == RHYTHM_OFF && !only_proves) || ow->options.service)
        return ONWARD_OK;
    ow->verify = calloc(1, sizeof *ow->verify);
    if (!ow->verify)
        return error_set(&ow->error, ONWARD_ERR_MEMORY, "no memory to verify the steps");
    ow->verify->every = every;
    if (ow->options.fixed_ranks > 0) /* a doubled step has other ranks */
        onward_verify_states_only(ow);
    ow->verify->copy.step = ow->verify->reached_step = -1;
    ow->verify->processor = verify_processor("/proc/cpuinfo");
    return ONWARD_OK;
}

void onward_verify_states_only(struct onward *ow)
{
    if (ow->verify)
        ow->verify->is_by_lineup = ow->verify->proof.is_impossible = true;
}

void verify_release(struct onward *ow)
{
    struct verify *verify = ow->verify;
    if (!verify)
        return;
    verify_trial_reset(ow);
    verify_log_release(&verify->log);
    free(verify->copy.bytes);
    free(verify);
    ow->verify = NULL;
}

enum verify_way verify_fail(struct onward *ow)
{
    transport_interrupt(ow->transport);
    return VERIFY_WAIT;
}

/* Repeated steps have other ranks, and read-only parts do not follow those. */
bool verify_is_on(const struct onward *ow)
{
    return ow->verify && !ow->verify->lacks_room && ow->array_count > 0 && !read_only_any(ow);
}

/* Members are numbered from 1 without a gap. */
static bool has_lost_member(const struct seats *seats)
{
    for (uint32_t i = 0; i < seats->count; i++)
        if (seats->list[i].member > seats->count)
            return true;
    return false;
}

/* A proof moves all shards once more, and each worker builds its grid and loads its data again. A
 * task that only grows is spared that. */
bool verify_needs_proof(const struct onward *ow)
{
    const struct verify_proof *proof = &ow->verify->proof;
    if (proof->is_done || proof->is_impossible)
        return false;
    return transport_was_spawned(ow->transport) ? !shards_any(ow) || has_lost_member(&ow->seats)
                                                : ow->role.epoch == 1 && setup_may_depend_on_rank();
}

void verify_leave_proof(struct onward *ow)
{
    if (!verify_is_in_trial(ow) || !ow->verify->trial.core.is_proof)
        return;
    if (!shards_any(ow)) /* Shards go back to their copies, which have not taken that step. */
        verify_go_back(ow, 0);
    verify_trial_reset(ow);
}

void verify_opened(struct onward *ow)
{
    struct verify *verify = ow->verify;
    if (!verify || ow->role.rank < 0)
        return;
    if (read_only_any(ow) && verify->every > RHYTHM_AUTO && ow->role.rank == 0)
        worker_note_warning(ow, "--verify has no effect on a task with read-only arrays");
    verify->home = ow->role;
    verify->orders.count = 0;
    verify->wrong.member = 0;
    verify->wrong.is_newcomer = verify->proof.is_due = false;
    verify->wants_comparison = verify->is_alarmed = verify->lacks_room = false;
    verify->reached_step = -1;
    verify->trial.core.round = 0;
    verify->own = verify->agreed = (struct rhythm_costs){0};
    verify->open_ns = clock_ns();
    verify->doubled_step = ow->complete_step;
    verify_trial_reset(ow);
    verify_drop_shards(ow);
    verify->next_step = ow->complete_step;
    verify->compare_step = shards_any(ow) ? INT64_MAX : ow->complete_step;
    verify->double_step = INT64_MAX;
    if (shards_any(ow))
        verify->begin_ns = 0; /* the first meeting must not take the change for a step */
}

static int64_t smaller(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* Plans the next meeting from the agreed costs. The final state is compared whatever the
 * interval. Shards have no common checksum, so they are compared only around a doubled step. */
static void plan(struct onward *ow)
{
    struct verify *verify = ow->verify;
    const struct rhythm_costs *costs = &verify->agreed;
    int64_t step = ow->complete_step, talk_step = step + FIRST_TALK_STEPS;
    bool only_proves = verify->every == RHYTHM_OFF;
    bool is_measured = verify->every > RHYTHM_AUTO || (costs->step_ns > 0 && !only_proves);
    bool compares = !verify->is_by_processor && !shards_any(ow) && !only_proves;
    verify->compare_step = verify->double_step = INT64_MAX;
    if (costs->step_ns > 0)
        talk_step = step + 1 + talk_pause_ns / costs->step_ns;
    if (is_measured && compares)
        verify->compare_step = rhythm_next_comparison(verify->every, verify->copy.step, costs);
    if (is_measured && !verify->is_by_lineup && !verify->has_several_kinds)
        verify->double_step = rhythm_next_doubled(verify->every, verify->doubled_step, costs);
    if (compares)
        verify->compare_step = smaller(verify->compare_step, ow->options.step_count);
    /* A mistake of the program shows early. */
    if (compares && step < FIRST_TALK_STEPS && verify->every == RHYTHM_AUTO)
        verify->compare_step = smaller(verify->compare_step, FIRST_TALK_STEPS);
    if (verify->proof.is_due)
        verify->double_step = step;
    verify->next_step = smaller(smaller(verify->compare_step, verify->double_step),
                                only_proves ? INT64_MAX : talk_step);
    if (step >= ow->options.step_count)
        verify->next_step = INT64_MAX;
    verify->begin_ns = clock_ns();
    verify->begin_step = step;
}

static uint64_t log_limit(const struct onward *ow)
{
    const struct verify *verify = ow->verify;
    uint64_t bytes = (uint64_t)verify->agreed.step_ns / LOG_DIVISOR;
    if (shards_any(ow) ||
        verify->every == RHYTHM_OFF) /* the log serves only comparisons of states */
        return 0;
    if (verify->every != RHYTHM_AUTO)
        return UINT64_MAX;
    return bytes < LEAST_LOG_BYTES ? 0 : bytes;
}

void verify_go_on(struct onward *ow)
{
    ow->verify->is_alarmed = false;
    verify_trial_reset(ow);
    verify_log_begin(&ow->verify->log, ow->complete_step, log_limit(ow));
    plan(ow);
}

void verify_end_proof(struct onward *ow)
{
    ow->verify->proof.is_done = true;
    ow->verify->proof.is_due = false;
}

/* Keeps the agreed state as the verified one, and starts a doubled step if one is due. */
static enum verify_way end_agreed(struct onward *ow, int64_t sum_ns)
{
    struct verify *verify = ow->verify;
    bool was_doubled = verify->trial.core.is_doubled;
    if (verify->trial.core.is_proof)
        verify_end_proof(ow);
    bool doubles = !was_doubled &&
                   (ow->complete_step >= verify->double_step || verify->proof.is_due) &&
                   ow->complete_step < ow->options.step_count;
    int64_t sum = verify->trial.values[0][HEAD_COUNT];
    if (verify->trial.pass > 0)
        verify_trial_leave(ow);
    if (!doubles)
        verify_drop_shards(ow);
    if (verify->trial.pass > 0) /* All passes have the same bits, so no shard has to return. */
        shards_take_back(ow);
    int64_t begin_ns = clock_ns();
    if (verify->copy.bytes)
        verify_keep(ow, sum);
    if (was_doubled)
        verify->own.double_ns = clock_ns() - verify->trial.second_ns;
    else
        verify->own.compare_ns = sum_ns + clock_ns() - begin_ns + MEETING_NS;
    verify_go_on(ow);
    if (!doubles)
        return VERIFY_GO;
    verify_trial_double(ow);
    verify->doubled_step = ow->complete_step;
    verify->next_step = verify->trial.end_step;
    return VERIFY_GO;
}

/* Fills in the first HEAD_COUNT values that the workers gather. */
static void fill_head(struct onward *ow, int64_t *values)
{
    const struct verify *verify = ow->verify;
    int64_t steps = ow->complete_step - verify->begin_step, now_ns = clock_ns();
    bool is_measured = verify->trial.end_step < 0 && verify->begin_ns > 0 && steps > 0;
    values[LACKS_ROOM] = !shards_any(ow) && !verify_reserve(ow);
    values[BY_LINEUP] = verify->is_by_lineup;
    values[BY_PROCESSOR] = verify->is_by_processor;
    values[PROCESSOR] = verify->processor;
    values[MINUS_PROCESSOR] = -verify->processor;
    values[WRONG_COUNT] = now_ns < verify->wrong.until_ns ? verify->wrong.count : 0;
    values[WANTS_COMPARISON] = verify->wants_comparison;
    values[MINUS_STEP_NS] = is_measured ? -((now_ns - verify->begin_ns) / steps) - 1 : -INT64_MAX;
    values[COMPARE_NS] = verify->own.compare_ns;
    values[DOUBLE_NS] = verify->own.double_ns;
    values[OPEN_NS] = now_ns - verify->open_ns;
    values[UNPROVEN_MEMBER] = verify_needs_proof(ow) ? ow->member : 0;
    values[HAS_REFERENCE] = !verify_needs_proof(ow);
}

static void take_head(struct verify *verify, const int64_t *values)
{
    if (values[MINUS_STEP_NS] != -INT64_MAX)
        verify->agreed.step_ns = -values[MINUS_STEP_NS];
    verify->agreed.compare_ns = values[COMPARE_NS];
    verify->agreed.double_ns = values[DOUBLE_NS];
    verify->agreed.open_ns = values[OPEN_NS];
    verify->is_by_lineup = values[BY_LINEUP];
    verify->is_by_processor = values[BY_PROCESSOR];
    verify->is_alarmed |= values[WANTS_COMPARISON] != 0;
    verify->has_several_kinds = values[PROCESSOR] != -values[MINUS_PROCESSOR];
    verify->wrong.count = (uint32_t)values[WRONG_COUNT];
    verify->wants_comparison = false;
    verify->proof.member = (uint32_t)values[UNPROVEN_MEMBER];
    verify->proof.has_reference = values[HAS_REFERENCE];
    verify->proof.is_due =
        verify->proof.member != 0 && verify->home.size > 1 && !verify->has_several_kinds;
}

void verify_want_comparison(struct onward *ow)
{
    if (ow->verify)
        ow->verify->wants_comparison = true;
}

bool verify_is_in_trial(const struct onward *ow)
{
    return verify_is_on(ow) && ow->verify->trial.end_step >= 0;
}

bool verify_is_doubling(const struct onward *ow)
{
    return verify_is_in_trial(ow) && ow->verify->trial.core.is_doubled;
}

bool verify_doubts_shards(const struct onward *ow)
{
    if (!ow->verify || !shards_any(ow))
        return false;
    const struct verify_trial *trial = &ow->verify->trial;
    return verify_is_in_trial(ow) && (trial->pass > 0 || ow->complete_step >= trial->end_step);
}

bool verify_allows_deal(const struct onward *ow)
{
    const struct verify *verify = ow->verify;
    return !verify_is_on(ow) || verify->is_by_processor ||
           (verify->every == RHYTHM_OFF && !verify_is_in_trial(ow)) ||
           (verify->trial.pass == 0 && verify->copy.step == ow->complete_step);
}

void verify_prepare_deal(struct onward *ow)
{
    if (!verify_allows_deal(ow) && !verify_is_in_trial(ow))
        ow->verify->next_step = ow->verify->compare_step = ow->complete_step;
}

/* Holds a short meeting without checksums, to check that the plan still fits the duration of a
 * step. */
static enum verify_way talk(struct onward *ow)
{
    struct verify *verify = ow->verify;
    int64_t values[HEAD_COUNT];
    fill_head(ow, values);
    if (transport_max(ow->transport, values, HEAD_COUNT) != ONWARD_OK) {
        transport_note_loss(ow->transport);
        return VERIFY_WAIT;
    }
    take_head(verify, values);
    if (verify->log.limit_bytes == 0) /* the log can begin once the duration of a step is known */
        verify_log_begin(&verify->log, ow->complete_step, log_limit(ow));
    plan(ow);
    if (verify->is_alarmed)
        verify->next_step = verify->compare_step = ow->complete_step;
    return VERIFY_GO;
}

/* Returns this worker's values for the finished pass, or NULL if out of memory. */
static int64_t *fill_in(struct onward *ow, size_t *count)
{
    struct verify *verify = ow->verify;
    struct verify_trial *trial = &verify->trial;
    struct verdict_lineup lineup = verdict_plan(&trial->core, trial->pass);
    size_t contributions = (size_t)trial->core.sum_count * trial->core.subtask_count;
    *count = HEAD_COUNT + trial->core.size + contributions;
    int64_t *values = calloc(*count, sizeof *values);
    if (!values || (contributions > 0 && !trial->contributions && !trial->core.is_of_shards)) {
        free(values);
        return NULL;
    }
    fill_head(ow, values);
    if (verdict_rank(&trial->core, &lineup, (uint32_t)verify->home.rank) < 0)
        return values;
    if (shards_any(ow)) {
        values[LACKS_ROOM] = !verify_reserve(ow);
        if (trial->core.is_of_shards)
            values[HEAD_COUNT + trial->core.size + ow->role.rank] =
                verify_state_sum(ow, trial->arrays[trial->pass]);
        return values;
    }
    values[HEAD_COUNT + verify->home.rank] = verify_state_sum(ow, trial->arrays[trial->pass]);
    bool is_left_out = trial->core.is_proof && trial->pass == 2 && verify_needs_proof(ow) &&
                       verify->proof.has_reference;
    if (contributions > 0 && !is_left_out)
        memcpy(values + HEAD_COUNT + trial->core.size, trial->contributions,
               contributions * sizeof *values);
    return values;
}

/* Judges the finished pass and acts on the verdict. All workers have gathered the same values, so
 * all reach the same verdict. */
static enum verify_way judge(struct onward *ow, int64_t sum_ns)
{
    struct verify *verify = ow->verify;
    struct verdict_trial *core = &verify->trial.core;
    int64_t step = core->is_doubled ? verify->copy.step : -1;
    if (!core->is_doubled && core->pass_count == 2)
        core->suspect = verify_log_suspect(ow, &step);
    struct verdict verdict = verdict_judge(core);
    if (verdict.kind == VERDICT_AGREED && verify->is_alarmed && core->pass_count == 1)
        verdict.kind = VERDICT_AGAIN;
    if (transport_loss_seen(ow->transport))
        return VERIFY_WAIT;
    if (verdict.kind == VERDICT_AGREED)
        return end_agreed(ow, sum_ns);
    if (verdict.kind != VERDICT_AGAIN)
        return verify_settle(ow, &verdict, step);
    if (verify->copy.epoch != verify->home.epoch)
        return verify_settle_change(ow);
    verify->trial.end_step = verify->trial.pass == 0 ? ow->complete_step : verify->trial.end_step;
    return verify_trial_repeat(ow);
}

static enum verify_way compare(struct onward *ow)
{
    struct verify *verify = ow->verify;
    struct verify_trial *trial = &verify->trial;
    size_t count;
    int64_t begin_ns = clock_ns();
    fault_at_phase(ow, INJECT_PHASE_COMPARE);
    if (!trial->core.opinions)
        trial->core.opinions =
            calloc((size_t)trial->core.size * VERDICT_MAX_PASSES, sizeof *trial->core.opinions);
    int64_t *values = trial->core.opinions ? fill_in(ow, &count) : NULL;
    if (!values)
        return verify_fail(ow);
    trial->values[trial->pass] = values;
    trial->core.sums[trial->pass] = (const uint64_t *)(values + HEAD_COUNT);
    trial->core.pass_count = trial->pass + 1;
    /* Waiting for other workers is not counted, since the next step would wait for them anyway. */
    int64_t sum_ns = clock_ns() - begin_ns;
    if (transport_max(ow->transport, values, (int)count) != ONWARD_OK) {
        transport_note_loss(ow->transport);
        return VERIFY_WAIT;
    }
    take_head(verify, values);
    if (values[LACKS_ROOM]) {
        verify->lacks_room = true;
        verify_drop_shards(ow);
        return VERIFY_GO;
    }
    if (verify->is_by_processor) { /* learned from a worker of an earlier epoch */
        verify_go_on(ow);
        return VERIFY_GO;
    }
    return judge(ow, sum_ns);
}

/* Returns whether to keep waiting for a worker that was found wrong to kill itself. The wait ends
 * at wrong.wait_until_ns. */
static bool waits_for_end(struct verify *verify)
{
    if (verify->wrong.member != 0 && clock_ns() > verify->wrong.wait_until_ns)
        verify->wrong.member = 0;
    return verify->wrong.member != 0;
}

enum verify_way verify_between_steps(struct onward *ow)
{
    struct verify *verify = ow->verify;
    if (!verify_is_on(ow))
        return VERIFY_GO;
    if (waits_for_end(verify))
        return VERIFY_WAIT;
    while (verify_is_on(ow) && ow->complete_step >= verify->next_step) {
        bool talks = verify->trial.end_step < 0 && ow->complete_step < verify->compare_step &&
                     ow->complete_step < verify->double_step;
        if ((talks ? talk(ow) : compare(ow)) == VERIFY_WAIT)
            return VERIFY_WAIT;
    }
    return verify->trial.pass > 0 ? VERIFY_STEP : VERIFY_GO;
}
