/* cadence.c - see cadence.h. */
#include "core/cadence.h"

#include <string.h>

/* A step earns 1 / EARNING_DIVISOR of its time. The credit begins with the earnings of FIRST_STEPS,
 * since the first set also loads HDF5, and holds those of MOST_STEPS at most. */
enum { EARNING_DIVISOR = 20, CHEAP_DIVISOR = 25, FIRST_STEPS = 5, MOST_STEPS = 20 };

bool cadence_parse_failures(const char *text, int64_t *count)
{
    bool is_auto = strcmp(text, "auto") == 0;
    if (!is_auto && (text[0] < '0' || text[0] > '0' + CADENCE_MAX_FAILURES || text[1] != '\0'))
        return false;
    *count = is_auto ? CADENCE_AUTO : text[0] - '0';
    return true;
}

struct cadence cadence_begin(int64_t failures)
{
    return (struct cadence){.failures = failures, .is_each_step = failures != 0};
}

static int64_t credit_after(const struct cadence *cadence, const struct cadence_sample *sample)
{
    int64_t earned_ns = sample->step_ns / EARNING_DIVISOR, most_ns = MOST_STEPS * earned_ns;
    int64_t credit_ns = cadence->has_credit ? cadence->credit_ns : FIRST_STEPS * earned_ns;
    if (credit_ns < most_ns)
        credit_ns = credit_ns + earned_ns < most_ns ? credit_ns + earned_ns : most_ns;
    return credit_ns - sample->work_ns - sample->waited_ns;
}

/* Returns whether a set after each step would be cheap. A transfer delays the workers only by as
 * much as it outlasts a step. */
static bool is_cheap(const struct cadence_sample *sample)
{
    int64_t late_ns = sample->transfer_ns - sample->step_ns;
    return sample->work_ns + (late_ns > 0 ? late_ns : 0) < sample->step_ns / CHEAP_DIVISOR;
}

bool cadence_judge(struct cadence *cadence, const struct cadence_sample *sample)
{
    int64_t credit_ns = credit_after(cadence, sample);
    bool is_affordable = cadence->is_each_step ? credit_ns >= 0 : is_cheap(sample);
    bool is_wanted = cadence->failures > 0 || (cadence->failures == CADENCE_AUTO && is_affordable);
    if (cadence->is_each_step && is_wanted && sample->is_under_way)
        return true;
    cadence->is_each_step = is_wanted && !sample->is_under_way && !sample->has_failed;
    cadence->has_credit = true;
    cadence->credit_ns = credit_ns > 0 ? credit_ns : 0;
    return false;
}

int64_t cadence_interval_ns(const struct cadence_costs *costs)
{
    double cores = costs->idle_cores > 1      ? 0.5
                   : costs->idle_cores > 0.02 ? costs->idle_cores / 2
                                              : 0.01;
    const int64_t limits_ns[] = {100 * costs->standstill_ns,
                                 (int64_t)((double)costs->processor_ns / cores),
                                 2 * costs->transfer_ns};
    int64_t interval_ns = 0;
    for (size_t i = 0; i < sizeof limits_ns / sizeof *limits_ns; i++)
        interval_ns = limits_ns[i] > interval_ns ? limits_ns[i] : interval_ns;
    return interval_ns;
}
