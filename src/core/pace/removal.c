/* removal.c - takes named workers out of the lineup if that shortens the step, and lets them
 * return.
 *
 * The model of a step may be wrong, so a removal is undone if the measured step is no shorter. A
 * removed worker cannot be measured, so it returns after a pause that doubles each time. */
#include "core/pace/internal.h"

/* These times are multiples of name_ns. */
enum { REMOVE_NAMES = 3, CHECK_NAMES = 1, RETURN_NAMES = 30 };
enum { CHECK_WINDOWS = 20, MOST_DOUBLINGS = 8 };

static const double least_gain = 1.1, least_measured_gain = 1.03;

static bool is_candidate(const struct pace *pace, uint32_t rank)
{
    const struct belief *belief = &pace->workers[rank].belief;
    return belief->is_named && belief->slow_ns >= REMOVE_NAMES * pace->policy.name_ns;
}

/* Sorts the slownesses of the candidates into pace->values, and returns their number. */
static uint32_t list_candidates(struct pace *pace)
{
    uint32_t count = 0;
    for (uint32_t rank = 0; rank < pace->count; rank++)
        if (is_candidate(pace, rank))
            pace->values[count++] = pace->workers[rank].belief.slowness;
    if (count > 0)
        pace_median(pace->values, count);
    return count;
}

/* A choice of the `count` slowest candidates, of which none is faster than `slowness`. */
struct choice {
    uint32_t count;
    double slowness;
};

/* Call this for each rank in turn. It uses up the choice. */
static bool takes(const struct pace *pace, struct choice *choice, uint32_t rank)
{
    bool is_taken = choice->count > 0 && is_candidate(pace, rank) &&
                    pace->workers[rank].belief.slowness >= choice->slowness;
    choice->count -= is_taken;
    return is_taken;
}

/* Returns the time of a step without the chosen workers, or 0 if too few would be left. A spare is
 * taken to have the usual speed. */
static double step_without_ns(struct pace *pace, struct choice choice, const struct pace_room *room)
{
    uint32_t count = 0, spares = room->spare_count;
    for (uint32_t rank = 0; rank < pace->count; rank++) {
        bool is_taken = takes(pace, &choice, rank);
        if (is_taken && spares == 0)
            continue;
        spares -= is_taken;
        pace->costs[count++] =
            pace_cost_of(pace, rank, is_taken ? 1 : pace->workers[rank].belief.slowness);
    }
    return count >= room->min_workers && count > 0 ? pace_best_step_ns(pace, count) : 0;
}

static void remove_chosen(struct pace *pace, struct choice choice, uint32_t spares)
{
    struct removal *removal = &pace->removal;
    for (uint32_t rank = 0; rank < pace->count; rank++) {
        struct pace_worker *worker = &pace->workers[rank];
        if (!takes(pace, &choice, rank))
            continue;
        worker->is_replaced = spares > 0;
        spares -= worker->is_replaced;
        removal->members[removal->count++] = worker->belief.member;
        pace_make_due(pace, rank, PACE_REMOVE);
    }
    removal->removed_ns = pace->now_ns;
    removal->is_checked = false;
    removal->times++;
    pace->windows = 0;
}

/* Tries the slowest candidate, as many as there are spares, and all: the workers of one slow host
 * hold up the step until the last of them is gone. */
static void consider(struct pace *pace, const struct pace_room *room)
{
    uint32_t count = list_candidates(pace);
    const uint32_t counts[] = {1, room->spare_count, count};
    struct choice best = {0};
    double bound_ns = count > 0 ? pace_cost(pace).step_ns / least_gain : 0, best_ns = 0;
    for (unsigned i = 0; i < sizeof counts / sizeof *counts; i++) {
        if (counts[i] == 0 || counts[i] > count ||
            counts[i] > PACE_MAX_REMOVED - pace->removal.count)
            continue;
        struct choice choice = {counts[i], pace->values[count - counts[i]]};
        double step_ns = step_without_ns(pace, choice, room);
        if (step_ns > 0 && step_ns <= bound_ns) {
            best = choice;
            best_ns = step_ns;
            bound_ns = step_ns / least_measured_gain;
        }
    }
    if (best.count == 0)
        return;
    pace->removal.step_ns = pace->step_ns;
    pace->removal.expected_step_ns = pace->step_ns * best_ns / pace_cost(pace).step_ns;
    remove_chosen(pace, best, room->spare_count);
}

static int64_t pause_ns(const struct pace *pace)
{
    uint32_t doublings = pace->removal.times - 1;
    return RETURN_NAMES * pace->policy.name_ns
           << (doublings < MOST_DOUBLINGS ? doublings : MOST_DOUBLINGS);
}

void removal_take_window(struct pace *pace, const struct pace_room *room)
{
    struct removal *removal = &pace->removal;
    int64_t since_ns = pace->now_ns - removal->removed_ns;
    if (pace->swap.is_running || pace->windows < CHECK_WINDOWS)
        return;
    if (removal->count > 0 && !removal->is_checked) {
        if (since_ns < CHECK_NAMES * pace->policy.name_ns)
            return;
        removal->is_checked = true;
        if (pace->step_ns * least_measured_gain <= removal->step_ns)
            return;
        pace_recall(pace);
        removal->was_useless = true;
        removal->not_before_ns = pace->now_ns + pause_ns(pace);
    } else if (removal->count > 0 && since_ns >= pause_ns(pace)) {
        pace_recall(pace);
    } else if ((pace->remedies & REMEDY_REMOVE) && pace->now_ns >= removal->not_before_ns) {
        consider(pace, room);
    }
}

void pace_recall(struct pace *pace)
{
    pace->removal.return_count = pace->removal.count;
    pace->removal.was_useless = false;
}

uint32_t pace_removed_count(const struct pace *pace)
{
    return pace->removal.count;
}

void pace_forget_removed(struct pace *pace)
{
    pace->removal.count = pace->removal.return_count = 0;
}

bool removal_next_return(struct pace *pace, struct pace_action *action)
{
    struct removal *removal = &pace->removal;
    if (removal->return_count == 0)
        return false;
    removal->return_count--;
    *action = (struct pace_action){.type = PACE_RETURN,
                                   .member = removal->members[--removal->count],
                                   .was_useless = removal->was_useless,
                                   .step_ns = removal->step_ns,
                                   .other_step_ns = pace->step_ns};
    return true;
}
