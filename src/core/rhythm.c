/* rhythm.c - see rhythm.h. */
#include "core/rhythm.h"

#include <stdlib.h>
#include <string.h>

/* By default, comparisons and doubled steps may each take 1/DIVISOR of the time, together 0.08 %.
 * The rest of the promised 0.1 % covers costs that cannot be measured. */
enum { COMPARISON_DIVISOR = 4000, DOUBLED_DIVISOR = 1800 };
/* The pause between doubled steps is at least an eighth of the epoch's age; this minimum stops
 * growing at max_pause_ns. Each doubled step shows the program a new communicator, for which it may
 * keep data that it never frees. */
static const int64_t max_pause_ns = 600000000000, pauses_of_age = 8;
static const int64_t max_interval = 1000000000;

bool rhythm_parse(const char *text, int64_t *every)
{
    char *end;
    if (strcmp(text, "off") == 0) {
        *every = RHYTHM_OFF;
        return true;
    }
    if (strcmp(text, "auto") == 0) {
        *every = RHYTHM_AUTO;
        return true;
    }
    long long steps = strtoll(text, &end, 10);
    if (end == text || *end != '\0' || steps < 1 || steps > max_interval)
        return false;
    *every = steps;
    return true;
}

/* Returns the first step that comes more than pause_ns after `step`. */
static int64_t step_after(int64_t step, int64_t pause_ns, int64_t step_ns)
{
    int64_t steps = pause_ns / (step_ns > 0 ? step_ns : 1);
    return step + 1 + (steps < max_interval ? steps : max_interval);
}

static int64_t next_multiple(int64_t every, int64_t step)
{
    return (step / every + 1) * every;
}

int64_t rhythm_next_comparison(int64_t every, int64_t step, const struct rhythm_costs *costs)
{
    if (every != RHYTHM_AUTO)
        return next_multiple(every, step);
    return step_after(step, costs->compare_ns * COMPARISON_DIVISOR, costs->step_ns);
}

int64_t rhythm_next_doubled(int64_t every, int64_t step, const struct rhythm_costs *costs)
{
    if (every != RHYTHM_AUTO)
        return next_multiple(every, step);
    int64_t cost_ns = costs->double_ns;
    if (cost_ns == 0) /* estimate: the step on fewer workers, plus two comparisons */
        cost_ns = 2 * costs->step_ns + 2 * costs->compare_ns;
    int64_t pause_ns = cost_ns * DOUBLED_DIVISOR, age_ns = costs->open_ns / pauses_of_age;
    int64_t least_ns = age_ns < max_pause_ns ? age_ns : max_pause_ns;
    return step_after(step, pause_ns > least_ns ? pause_ns : least_ns, costs->step_ns);
}
