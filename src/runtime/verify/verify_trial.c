/* verify_trial.c - the passes of a trial: each does the same steps in another lineup. */
#include <stdlib.h>
#include <string.h>

#include "runtime/member/fault.h"
#include "runtime/member/watchdog.h"
#include "runtime/state/shards.h"
#include "runtime/verify/verify_parts.h"
#include "store/io/hash.h"

/* A doubled step compares the contributions to its first MAX_SUMS sums. It takes fewer sums, but at
 * least one, if they have more than MAX_CONTRIBUTIONS. */
enum { MAX_SUMS = 4, MAX_CONTRIBUTIONS = 1 << 20 };

static size_t contribution_count(const struct verify_trial *trial)
{
    return (size_t)trial->core.sum_count * trial->core.subtask_count;
}

void verify_trial_reset(struct onward *ow)
{
    struct verify *verify = ow->verify;
    struct verify_trial *trial = &verify->trial;
    for (uint32_t i = 0; i < VERDICT_MAX_PASSES; i++) {
        free(trial->values[i]);
        trial->values[i] = NULL;
    }
    shards_drop_aside(ow);
    free(trial->contributions);
    free(trial->core.opinions);
    trial->contributions = NULL;
    trial->pass = trial->sum_index = 0;
    trial->end_step = -1;
    trial->core = (struct verdict_trial){.size = (uint32_t)verify->home.size,
                                         .min_workers = (uint32_t)ow->options.min_workers,
                                         .subtask_count = ow->options.subtask_count,
                                         .round = trial->core.round,
                                         .suspect = VERDICT_NONE};
}

void verify_trial_double(struct onward *ow)
{
    struct verify_trial *trial = &ow->verify->trial;
    uint32_t sums = MAX_CONTRIBUTIONS / ow->options.subtask_count;
    trial->core.is_doubled = true;
    trial->core.is_proof = ow->verify->proof.is_due;
    trial->core.round++;
    trial->core.sum_count = sums < 1 ? 1 : sums < MAX_SUMS ? sums : MAX_SUMS;
    trial->core.is_of_shards = shards_any(ow);
    if (trial->core.is_of_shards) {
        trial->core.sum_count = 1;
        trial->core.subtask_count = trial->core.size;
    } else {
        trial->contributions = calloc(contribution_count(trial), sizeof *trial->contributions);
    }
    trial->end_step = ow->complete_step + 1;
}

/* Switches to the lineup's communicator, which is created at its first use in an epoch. The call is
 * collective. */
static int use_lineup(struct onward *ow, const struct verdict_lineup *lineup, int32_t rank)
{
    struct verify *verify = ow->verify;
    struct verify_order *order = verify->orders.list;
    bool is_usual = lineup->left_out == VERDICT_NONE && lineup->turn == 0;
    for (; !is_usual && order < verify->orders.list + verify->orders.count; order++)
        if (memcmp(&order->lineup, lineup, sizeof *lineup) == 0)
            break;
    if (!is_usual && order == verify->orders.list + verify->orders.count) {
        struct verify_order made = {.lineup = *lineup};
        watchdog_arm(ow->marks.watchdog, ow->options.reform_limit_s, WATCHDOG_KILL);
        int code = transport_add_order(ow->transport, rank, &made.number);
        watchdog_disarm(ow->marks.watchdog);
        if (code != ONWARD_OK)
            return code;
        *order = made;
        verify->orders.count++;
    }
    transport_use_order(ow->transport, is_usual ? 0 : order->number);
    return ONWARD_OK;
}

static void take_role(struct onward *ow, const struct verdict_lineup *lineup, int32_t rank)
{
    struct onward_role *role = &ow->role;
    uint32_t size = verdict_size(&ow->verify->trial.core, lineup);
    struct lineup_range range = lineup_split(ow->options.subtask_count, size, (uint32_t)rank);
    role->comm = transport_team(ow->transport);
    role->rank = rank;
    role->size = (int)size;
    role->first = range.first;
    role->count = range.count;
    role->changed = true;
}

enum verify_way verify_trial_repeat(struct onward *ow)
{
    struct verify *verify = ow->verify;
    struct verify_trial *trial = &verify->trial;
    struct verdict_lineup lineup = verdict_plan(&trial->core, ++trial->pass);
    int32_t rank = verdict_rank(&trial->core, &lineup, (uint32_t)verify->home.rank);
    if (trial->pass == 1)
        trial->second_ns = clock_ns();
    if (use_lineup(ow, &lineup, rank) != ONWARD_OK)
        return verify_fail(ow);
    fault_at_phase(ow, INJECT_PHASE_REPEAT);
    if (ow->complete_step > verify->reached_step && !trial->core.is_proof)
        verify->reached_step = ow->complete_step;
    if (trial->pass == 1)
        shards_set_aside(ow);
    if (rank >= 0 && !verify_go_back(ow, lineup.turn))
        return verify_fail(ow);
    if (rank >= 0)
        take_role(ow, &lineup, rank);
    if (trial->contributions)
        memset(trial->contributions, 0, contribution_count(trial) * sizeof *trial->contributions);
    trial->sum_index = 0;
    verify_log_repeat(&verify->log);
    verify->next_step = trial->end_step;
    return VERIFY_STEP;
}

void verify_trial_leave(struct onward *ow)
{
    transport_use_order(ow->transport, 0);
    ow->role = ow->verify->home;
    ow->role.changed = true;
}

static void *with_wrong_bit(struct sum *sum, const void *contribution, size_t bytes)
{
    unsigned char *buffer = sum_buffer(sum);
    if (!buffer || bytes == 0)
        return buffer;
    if (buffer != contribution)
        memcpy(buffer, contribution, bytes);
    buffer[bytes / 2] ^= 4;
    return buffer;
}

bool verify_wants_each_subtask(const struct onward *ow)
{
    return ow->verify && ow->verify->trial.contributions;
}

const void *verify_contribution(struct onward *ow, struct sum *sum, uint32_t subtask,
                                const void *contribution)
{
    struct verify_trial *trial = ow->verify ? &ow->verify->trial : NULL;
    if (!trial || !trial->contributions || !ow->in_step || subtask >= trial->core.subtask_count ||
        trial->sum_index >= trial->core.sum_count)
        return contribution;
    size_t bytes = sum_bytes(sum);
    if (trial->pass == 0 && fault_flips_contribution(ow))
        contribution = with_wrong_bit(sum, contribution, bytes);
    if (contribution)
        trial->contributions[trial->sum_index * trial->core.subtask_count + subtask] =
            (int64_t)(XXH3_64bits(contribution, bytes) >> 1 | 1);
    return contribution;
}

void verify_sum(struct onward *ow, const struct sum *sum)
{
    if (!ow->verify || !ow->in_step)
        return;
    if (ow->verify->trial.core.is_doubled)
        ow->verify->trial.sum_index++;
    else
        verify_log_add(&ow->verify->log, sum, ow->role.step);
}
