/* beliefs.c - turns the windows into beliefs about each worker's speed, and those into deals.
 *
 * Noise has to pass four tests before it moves a subtask:
 *   1. The worker differs from the median in every window of a streak.
 *   2. The difference lengthens the step.
 *   3. The difference stays with the worker in a swap.
 *   4. Other shares shorten the step.
 * Each swap or change of a belief doubles the length of the next streak, so a worker whose speed
 * keeps changing causes ever fewer moves. */
#include <string.h>

#include "core/pace/internal.h"

enum { STREAK_WINDOWS = 5, SWAP_WINDOWS = 3, CALM_STREAKS = 10 };
enum { MOST_PATIENCE = 32, MOST_SWAP_PATIENCE = 8 };
/* A named worker is swapped again after so many times name_ns, and so many windows. */
enum { RECHECK_NAMES = 15, RECHECK_WINDOWS = 500 };
enum { MOST_SLOW_NAMES = 4 }; /* bounds slow_ns */

static const int64_t streak_ns = 1000000000, swap_ns = 500000000;
static const double correction = 1.1; /* a known slowness that is off by this much is corrected */
static const double least_loss = 1.08, least_gain = 1.05;
/* The work that a worker has for any share makes a small share look slow, but not this slow. */
static const double beyond_doubt = 3;

static int direction_of(double ratio, double bound)
{
    return ratio >= bound ? 1 : ratio <= 1 / bound ? -1 : 0;
}

static void lose_patience(struct pace *pace)
{
    pace->patience *= pace->patience < MOST_PATIENCE ? 2 : 1;
    pace->calm_windows = 0;
}

static void believe(struct pace *pace, uint32_t rank, double slowness)
{
    struct pace_worker *worker = &pace->workers[rank];
    worker->belief.slowness = direction_of(slowness, PACE_NOTABLE) ? slowness : 1;
    worker->level = worker->proposed = worker->belief.slowness;
    worker->streak = (struct streak){0};
    if (worker->belief.is_named && worker->belief.slowness <= 1) {
        worker->belief.is_named = false;
        pace_make_due(pace, rank, PACE_RECOVERED);
    }
}

/* Makes pace->shares the deal. */
static void deal_shares(struct pace *pace)
{
    size_t bytes = pace->count * sizeof *pace->shares;
    if (memcmp(pace->ranges, pace->shares, bytes) == 0)
        return;
    memcpy(pace->ranges, pace->shares, bytes);
    pace_give_deal(pace);
}

void beliefs_deal(struct pace *pace)
{
    bool are_alike = true;
    if (!(pace->remedies & REMEDY_DEAL) || !(pace->each_ns > 0))
        return;
    for (uint32_t rank = 0; rank < pace->count; rank++) {
        pace->costs[rank] = pace_cost_of(pace, rank, pace->workers[rank].belief.slowness);
        are_alike &= pace->workers[rank].belief.slowness == 1;
    }
    double step_ns = pace->waiting_ns + shares_time_ns(pace->costs, pace->shares, pace->count);
    bool gains = pace_best_step_ns(pace, pace->count) * least_gain <= step_ns;
    for (uint32_t rank = 0; rank < pace->count && (gains || are_alike); rank++) {
        struct lineup_range range =
            are_alike ? lineup_split(pace->policy.subtask_count, pace->count, rank)
                      : pace->considered[rank];
        if (memcmp(&range, &pace->shares[rank], sizeof range) != 0)
            pace->workers[rank].weight = 1;
        pace->shares[rank] = range;
    }
    deal_shares(pace);
}

/* ---- swaps ---- */

static bool is_suspect(const struct pace *pace, uint32_t rank)
{
    return pace->workers[rank].is_swapped;
}

/* Pairs each worker that has is_swapped with one of the usual speed, as far as there are any. */
static void begin_swap(struct pace *pace)
{
    uint32_t next = 0;
    for (uint32_t rank = 0; rank < pace->count; rank++) {
        struct pace_worker *worker = &pace->workers[rank];
        worker->partner = rank;
        while (is_suspect(pace, rank) && next < pace->count &&
               (is_suspect(pace, next) || pace->workers[next].belief.slowness != 1))
            next++;
        if (!is_suspect(pace, rank) || next == pace->count)
            continue;
        worker->partner = next++;
        worker->swap_ratio_sum = 0;
        pace->ranges[rank] = pace->shares[worker->partner];
        pace->ranges[worker->partner] = pace->shares[rank];
        pace->swap.is_running = true;
    }
    pace->swap.windows = pace->swap.counted = pace->swap.windows_since = 0;
    pace->swap.length_ns = 0;
    pace->swap.ended_ns = pace->now_ns;
    if (pace->swap.is_running)
        pace_give_deal(pace);
}

/* Returns whether the swap has confirmed what was believed before. */
static bool judge_suspect(struct pace *pace, uint32_t rank)
{
    struct pace_worker *worker = &pace->workers[rank];
    double before = worker->proposed, ratio = worker->swap_ratio_sum / pace->swap.counted;
    int agreement = direction_of(ratio, PACE_NOTABLE) * (before > 1 ? 1 : -1);
    bool was_known = worker->belief.slowness != 1;
    if (agreement > 0 && was_known)
        return true;
    believe(pace, rank, agreement > 0 ? (before + ratio) / 2 : 1);
    if (agreement < 0 && !was_known) {
        worker->weight *= before;
        if (worker->weight >= PACE_NOTABLE)
            pace_make_due(pace, rank, PACE_HEAVY);
    }
    return false;
}

static bool is_to_be_named(const struct pace *pace, const struct belief *belief)
{
    return !belief->is_named && belief->slowness > 1 && belief->slow_ns >= pace->policy.name_ns;
}

static void name(struct pace *pace, uint32_t rank)
{
    pace->workers[rank].belief.is_named = true;
    pace_make_due(pace, rank, PACE_SLOW);
}

static void end_swap(struct pace *pace)
{
    bool is_confirmed = true;
    for (uint32_t rank = 0; rank < pace->count; rank++) {
        if (pace->workers[rank].partner == rank)
            continue;
        is_confirmed &= judge_suspect(pace, rank);
        if (is_to_be_named(pace, &pace->workers[rank].belief))
            name(pace, rank);
    }
    pace->swap.is_running = false;
    pace->swap.ended_ns = pace->now_ns;
    if (!is_confirmed)
        lose_patience(pace);
    beliefs_deal(pace);
}

/* A loader may have fetched the former subtasks for some steps ahead, which slows both workers of
 * a pair. So later swaps are longer, and only their second half counts. */
static void take_swap_window(struct pace *pace)
{
    struct swap *swap = &pace->swap;
    uint32_t patience = pace->patience < MOST_SWAP_PATIENCE ? pace->patience : MOST_SWAP_PATIENCE;
    swap->length_ns += pace->window_ns;
    if (++swap->windows <= SWAP_WINDOWS * (patience / 2))
        return;
    swap->counted++;
    for (uint32_t rank = 0; rank < pace->count; rank++) {
        struct pace_worker *worker = &pace->workers[rank];
        const struct pace_worker *partner = &pace->workers[worker->partner];
        worker->swap_ratio_sum +=
            (worker->each_ns / partner->weight) / (partner->each_ns / worker->weight);
    }
    if (swap->windows >= SWAP_WINDOWS * patience && swap->length_ns >= swap_ns)
        end_swap(pace);
}

/* ---- streaks ---- */

/* Returns the median worker's time for all of its subtasks. */
static double find_medians(struct pace *pace)
{
    for (uint32_t rank = 0; rank < pace->count; rank++)
        pace->values[rank] = pace->workers[rank].each_ns / pace->workers[rank].weight;
    pace->each_ns = pace_median(pace->values, pace->count);
    for (uint32_t rank = 0; rank < pace->count; rank++)
        pace->values[rank] = pace->workers[rank].least_rest_ns;
    pace->rest_ns = pace_median(pace->values, pace->count);
    for (uint32_t rank = 0; rank < pace->count; rank++)
        pace->values[rank] = pace->workers[rank].each_ns * pace->shares[rank].count;
    return pace_median(pace->values, pace->count);
}

/* A program with fixed shares may divide its work by subtasks or by ranks. A worker is slow only
 * if it is slow by both measures. */
static double measure_slowness(const struct pace *pace, uint32_t rank, double median_share_ns)
{
    const struct pace_worker *worker = &pace->workers[rank];
    double ratio = worker->each_ns / worker->weight / pace->each_ns;
    double by_rank = worker->each_ns * pace->shares[rank].count / median_share_ns;
    if (pace->remedies & REMEDY_DEAL)
        return ratio;
    ratio = by_rank < ratio ? by_rank : ratio;
    return ratio > 1 ? ratio : 1;
}

/* A known slowness is compared with the average, since a CPU limit makes single windows differ. */
static void follow(struct pace *pace, struct pace_worker *worker, double ratio)
{
    struct belief *belief = &worker->belief;
    int64_t most_ns = MOST_SLOW_NAMES * pace->policy.name_ns;
    worker->level += (ratio - worker->level) / 4;
    int direction = belief->slowness == 1
                        ? direction_of(ratio, PACE_NOTABLE)
                        : direction_of(worker->level / belief->slowness, correction);
    if (direction != worker->streak.direction || direction == 0)
        worker->streak = (struct streak){.direction = direction};
    if (direction != 0) {
        worker->streak.windows++;
        worker->streak.ratio_sum += ratio;
        worker->streak.length_ns += pace->window_ns;
    }
    /* The average is more lenient, which is safe only where a swap checks it before the naming. */
    double measured = pace->remedies & REMEDY_DEAL ? worker->level : ratio;
    bool is_slow = belief->slowness > 1 && measured >= PACE_NOTABLE;
    belief->slow_ns += is_slow ? pace->window_ns : -2 * pace->window_ns;
    belief->slow_ns = belief->slow_ns < 0         ? 0
                      : belief->slow_ns < most_ns ? belief->slow_ns
                                                  : most_ns;
}

/* Returns whether the streak has 1/divisor of the length that a decision needs. */
static bool is_long(const struct pace *pace, const struct streak *streak, uint32_t divisor)
{
    return streak->windows * divisor >= STREAK_WINDOWS * pace->patience &&
           streak->length_ns * divisor >= streak_ns * pace->patience;
}

/* Returns whether the proposed speeds make the step longer than believed, or allow a shorter one.
 */
static bool does_proposal_matter(struct pace *pace)
{
    for (uint32_t rank = 0; rank < pace->count; rank++)
        pace->costs[rank] = pace_cost_of(pace, rank, pace->workers[rank].belief.slowness);
    double believed_ns = pace->waiting_ns + shares_time_ns(pace->costs, pace->shares, pace->count);
    for (uint32_t rank = 0; rank < pace->count; rank++)
        pace->costs[rank] = pace_cost_of(pace, rank, pace->workers[rank].proposed);
    double step_ns = pace->waiting_ns + shares_time_ns(pace->costs, pace->shares, pace->count);
    return step_ns >= believed_ns * least_loss ||
           step_ns >= pace_best_step_ns(pace, pace->count) * least_loss;
}

/* The workers of one slow host begin their streaks in nearly the same window. So once one streak is
 * long enough, all that have half of that length are judged with it. */
static void judge_streaks(struct pace *pace)
{
    bool has_changed = false;
    for (uint32_t rank = 0; rank < pace->count; rank++) {
        struct pace_worker *worker = &pace->workers[rank];
        if (!is_long(pace, &worker->streak, 2))
            continue;
        worker->proposed = worker->streak.ratio_sum / worker->streak.windows;
        worker->is_swapped = worker->belief.slowness == 1;
        if (!worker->is_swapped)
            believe(pace, rank, worker->proposed);
        has_changed |= !worker->is_swapped;
    }
    bool matters = does_proposal_matter(pace);
    for (uint32_t rank = 0; rank < pace->count; rank++) {
        struct pace_worker *worker = &pace->workers[rank];
        if (!worker->is_swapped)
            continue;
        worker->streak = (struct streak){0};
        worker->is_swapped = matters && (pace->remedies & REMEDY_DEAL);
        if (matters && !worker->is_swapped)
            believe(pace, rank, worker->proposed);
    }
    begin_swap(pace);
    if (has_changed)
        lose_patience(pace);
    if (!pace->swap.is_running)
        beliefs_deal(pace);
}

/* A worker is named only on fresh proof, and a swap now and then checks that it is still slow. */
static void judge_names(struct pace *pace)
{
    bool is_old = pace->swap.windows_since >= RECHECK_WINDOWS &&
                  pace->now_ns - pace->swap.ended_ns >= RECHECK_NAMES * pace->policy.name_ns;
    bool swaps = false;
    for (uint32_t rank = 0; rank < pace->count; rank++) {
        struct pace_worker *worker = &pace->workers[rank];
        bool is_due = is_to_be_named(pace, &worker->belief);
        worker->is_swapped = (is_due || (is_old && worker->belief.is_named)) &&
                             (pace->remedies & REMEDY_DEAL) &&
                             worker->belief.slowness < beyond_doubt;
        swaps |= worker->is_swapped;
        if (is_due && !worker->is_swapped)
            name(pace, rank);
    }
    if (swaps)
        begin_swap(pace);
}

void beliefs_take_window(struct pace *pace)
{
    bool is_due = false;
    if (pace->swap.is_running) {
        take_swap_window(pace);
        return;
    }
    double median_share_ns = find_medians(pace);
    for (uint32_t rank = 0; rank < pace->count; rank++) {
        struct pace_worker *worker = &pace->workers[rank];
        follow(pace, worker, measure_slowness(pace, rank, median_share_ns));
        worker->proposed = worker->belief.slowness;
        worker->is_swapped = false;
        is_due |= is_long(pace, &worker->streak, 1);
    }
    pace->swap.windows_since++;
    /* Calm has to last several streaks, which take both windows and time. */
    bool is_calm =
        ++pace->calm_windows >= CALM_STREAKS * STREAK_WINDOWS * pace->patience &&
        pace->calm_windows * pace->window_ns >= CALM_STREAKS * streak_ns * pace->patience;
    if (is_calm) {
        pace->patience = (pace->patience + 1) / 2;
        pace->calm_windows = 0;
    }
    if (is_due)
        judge_streaks(pace);
    else
        judge_names(pace);
}
