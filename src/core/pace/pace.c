/* pace.c - gathers the samples into windows, models the time of a step, and hands out actions. */
#include <stdlib.h>

#include "core/pace/internal.h"

/* A window is longer than the period of a CPU limit, which is 100 ms by default. */
static const int64_t least_window_ns = 120000000;
static const int64_t most_sample_ns = (int64_t)1 << 48;

struct pace *pace_create(const struct pace_policy *policy)
{
    struct pace *pace = calloc(1, sizeof *pace);
    if (!pace)
        return NULL;
    pace->policy = *policy;
    pace->patience = 1;
    return pace;
}

static void free_lineup(struct pace *pace)
{
    free(pace->workers);
    free(pace->shares);
    free(pace->costs);
    free(pace->values);
}

void pace_destroy(struct pace *pace)
{
    if (pace)
        free_lineup(pace);
    free(pace);
}

/* Only a few members differ from a new one, so this search is short for most lineups. */
static void inherit(struct pace *pace, const struct pace_worker *before, uint32_t before_count)
{
    for (uint32_t i = 0; i < before_count; i++) {
        const struct belief *belief = &before[i].belief;
        bool is_known = belief->slowness != 1 || belief->was_named;
        for (uint32_t rank = 0; is_known && rank < pace->count; rank++)
            if (pace->workers[rank].belief.member == belief->member) {
                pace->workers[rank].belief = *belief;
                pace->workers[rank].level = belief->slowness;
                pace->workers[rank].least_rest_ns = before[i].least_rest_ns;
            }
    }
}

bool pace_take_lineup(struct pace *pace, const uint32_t *members, uint32_t count)
{
    struct pace_worker *before = pace->workers;
    uint32_t before_count = pace->count;
    pace->workers = NULL;
    free_lineup(pace);
    pace->workers = calloc(count, sizeof *pace->workers);
    pace->shares = calloc(3 * (size_t)count, sizeof *pace->shares);
    pace->costs = calloc(count, sizeof *pace->costs);
    pace->values = calloc(count, sizeof *pace->values);
    bool has_room = pace->workers && pace->shares && pace->costs && pace->values;
    pace->count = has_room && count <= pace->policy.subtask_count ? count : 0;
    pace->ranges = has_room ? pace->shares + count : NULL;
    pace->considered = has_room ? pace->ranges + count : NULL;
    for (uint32_t rank = 0; rank < pace->count; rank++) {
        pace->workers[rank] = (struct pace_worker){
            .belief = {members[rank], .slowness = 1}, .level = 1, .weight = 1, .partner = rank};
        pace->shares[rank] = lineup_split(pace->policy.subtask_count, count, rank);
        pace->ranges[rank] = pace->shares[rank];
    }
    inherit(pace, before, before_count);
    free(before);
    pace->deal = pace->ready_count = pace->windows = 0;
    pace->swap.is_running = pace->is_deal_due = false;
    if (pace->count > 0)
        beliefs_deal(pace);
    return pace->count > 0;
}

static void open_window(struct pace *pace)
{
    for (uint32_t rank = 0; rank < pace->count; rank++)
        pace->workers[rank].window = (struct pace_sample){0};
    pace->ready_count = 0;
}

void pace_give_deal(struct pace *pace)
{
    pace->deal++;
    pace->is_deal_due = true;
    open_window(pace);
}

static int compare_values(const void *a, const void *b)
{
    double left = *(const double *)a, right = *(const double *)b;
    return (left > right) - (left < right);
}

double pace_median(double *values, uint32_t count)
{
    qsort(values, count, sizeof *values, compare_values);
    return values[(count - 1) / 2];
}

static double smaller(double a, double b)
{
    return a < b ? a : b;
}

/* Where subtasks cannot be moved, all of a worker's work counts as that of its subtasks. Returns
 * the worker's own time for a step. */
static double measure_worker(struct pace *pace, uint32_t rank)
{
    struct pace_worker *worker = &pace->workers[rank];
    const struct pace_sample *window = &worker->window;
    double own_ns = (double)(window->subtask_ns + window->rest_ns) / window->step_count;
    double rest_ns = (double)window->rest_ns / window->step_count;
    if (!(pace->remedies & REMEDY_DEAL))
        rest_ns = 0;
    worker->least_rest_ns = pace->windows > 0 ? smaller(rest_ns, worker->rest_ns) : rest_ns;
    worker->rest_ns = rest_ns;
    worker->each_ns = (own_ns - rest_ns + 1) / pace->ranges[rank].count;
    return own_ns;
}

static void measure_window(struct pace *pace)
{
    const struct pace_sample *first = &pace->workers[0].window;
    double longest_ns = 0, step_ns = (double)first->wall_ns / first->step_count;
    pace->remedies = pace->policy.remedies;
    for (uint32_t rank = 0; rank < pace->count; rank++)
        pace->remedies &= pace->workers[rank].window.remedies;
    for (uint32_t rank = 0; rank < pace->count; rank++) {
        double own_ns = measure_worker(pace, rank);
        longest_ns = own_ns > longest_ns ? own_ns : longest_ns;
    }
    double waiting_ns = step_ns > longest_ns ? step_ns - longest_ns : 0;
    pace->waiting_ns = pace->windows > 0 ? smaller(waiting_ns, pace->last_waiting_ns) : waiting_ns;
    pace->last_waiting_ns = waiting_ns;
    if (!pace->swap.is_running) /* One long step, as for a validation, moves the average little. */
        pace->step_ns = pace->windows > 0
                            ? 0.75 * pace->step_ns + 0.25 * smaller(step_ns, 2 * pace->step_ns)
                            : step_ns;
    pace->window_ns = first->wall_ns;
    pace->now_ns += first->wall_ns;
    pace->windows++;
}

static bool is_time(int64_t ns)
{
    return ns >= 0 && ns <= most_sample_ns;
}

void pace_take_sample(struct pace *pace, uint32_t rank, const struct pace_sample *sample,
                      const struct pace_room *room)
{
    if (rank >= pace->count || sample->deal != pace->deal || sample->step_count == 0 ||
        !is_time(sample->wall_ns) || !is_time(sample->subtask_ns) || !is_time(sample->rest_ns))
        return;
    struct pace_sample *window = &pace->workers[rank].window;
    if (window->wall_ns > most_sample_ns || window->step_count > UINT32_MAX - sample->step_count)
        return; /* Another worker has stopped reporting. */
    bool was_ready = window->wall_ns >= least_window_ns;
    window->remedies = sample->remedies;
    window->step_count += sample->step_count;
    window->wall_ns += sample->wall_ns;
    window->subtask_ns += sample->subtask_ns;
    window->rest_ns += sample->rest_ns;
    pace->ready_count += !was_ready && window->wall_ns >= least_window_ns;
    if (pace->ready_count < pace->count)
        return;
    measure_window(pace);
    open_window(pace);
    if (!(pace->remedies & REMEDY_NAME))
        return;
    beliefs_take_window(pace);
    removal_take_window(pace, room);
}

/* A worker of the usual speed gets the median's costs, so that its noise moves no subtask. */
struct share_cost pace_cost_of(const struct pace *pace, uint32_t rank, double slowness)
{
    double rest_ns = slowness == 1 ? pace->rest_ns : pace->workers[rank].least_rest_ns;
    return (struct share_cost){rest_ns, slowness * pace->each_ns};
}

double pace_best_step_ns(const struct pace *pace, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        pace->considered[i] = lineup_split(pace->policy.subtask_count, count, i);
    if (pace->remedies & REMEDY_DEAL)
        shares_divide(pace->costs, count, pace->policy.subtask_count, pace->considered);
    return pace->waiting_ns + shares_time_ns(pace->costs, pace->considered, count);
}

struct pace_cost pace_cost(const struct pace *pace)
{
    struct pace_cost cost;
    for (uint32_t rank = 0; rank < pace->count; rank++) {
        pace->costs[rank] = pace_cost_of(pace, rank, pace->workers[rank].belief.slowness);
        pace->considered[rank] = lineup_split(pace->policy.subtask_count, pace->count, rank);
    }
    cost.step_ns = pace->waiting_ns + shares_time_ns(pace->costs, pace->shares, pace->count);
    cost.equal_step_ns =
        pace->waiting_ns + shares_time_ns(pace->costs, pace->considered, pace->count);
    for (uint32_t rank = 0; rank < pace->count; rank++)
        if (pace->workers[rank].belief.slowness > 1)
            pace->costs[rank] = pace_cost_of(pace, rank, 1);
    cost.healthy_step_ns =
        pace->count > 0 && pace->each_ns > 0 ? pace_best_step_ns(pace, pace->count) : 0;
    return cost;
}

void pace_make_due(struct pace *pace, uint32_t rank, enum pace_action_type type)
{
    pace->workers[rank].due |= 1u << type;
    pace->due_rank = 0;
}

static struct pace_action describe(const struct pace *pace, uint32_t rank,
                                   enum pace_action_type type)
{
    const struct pace_worker *worker = &pace->workers[rank];
    return (struct pace_action){.type = type,
                                .member = worker->belief.member,
                                .rank = rank,
                                .range = pace->shares[rank],
                                .factor =
                                    type == PACE_HEAVY ? worker->weight : worker->belief.slowness,
                                .is_again = worker->belief.was_named,
                                .is_replaced = worker->is_replaced,
                                .step_ns = pace->removal.step_ns,
                                .other_step_ns = pace->removal.expected_step_ns};
}

bool pace_next_action(struct pace *pace, struct pace_action *action)
{
    if (pace->is_deal_due) {
        pace->is_deal_due = false;
        *action = (struct pace_action){.type = PACE_DEAL, .is_swap = pace->swap.is_running};
        return true;
    }
    for (; pace->due_rank < pace->count; pace->due_rank++) {
        struct pace_worker *worker = &pace->workers[pace->due_rank];
        for (unsigned type = PACE_HEAVY; type <= PACE_REMOVE; type++)
            if (worker->due >> type & 1) {
                worker->due &= ~(1u << type);
                *action = describe(pace, pace->due_rank, (enum pace_action_type)type);
                worker->belief.was_named |= type == PACE_SLOW;
                return true;
            }
    }
    return removal_next_return(pace, action);
}

uint32_t pace_worker_count(const struct pace *pace)
{
    return pace->count;
}

uint32_t pace_deal(const struct pace *pace)
{
    return pace->deal;
}

const struct lineup_range *pace_ranges(const struct pace *pace)
{
    return pace->ranges;
}

bool pace_is_named(const struct pace *pace, uint32_t rank, struct pace_action *worker)
{
    *worker = describe(pace, rank, PACE_SLOW);
    return pace->workers[rank].belief.is_named;
}

bool pace_is_proven(const struct pace *pace)
{
    return pace->remedies & REMEDY_DEAL;
}
