/* cadence.c - see cadence.h. */
#include "core/cadence.h"

#include <string.h>

#include "core/interval.h"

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

static int64_t longer(int64_t one_ns, int64_t other_ns)
{
    return one_ns > other_ns ? one_ns : other_ns;
}

int64_t cadence_interval_ns(const struct cadence_costs *costs, int64_t mtbf_ns)
{
    double idle = costs->idle_cores > 1 ? 1 : costs->idle_cores > 0.02 ? costs->idle_cores : 0.02;
    int64_t interval_ns =
        longer(100 * costs->standstill_ns, (int64_t)((double)costs->processor_ns / (idle / 2)));
    int64_t delay_ns = costs->standstill_ns + (int64_t)((double)costs->processor_ns * (1 - idle));
    int64_t optimum_ns = 1000 * interval_optimum_us(delay_ns / 1000 + 999, mtbf_ns / 1000);
    if (mtbf_ns > 0 && optimum_ns < interval_ns)
        interval_ns = optimum_ns;
    return longer(interval_ns, 2 * longer(costs->processor_ns, costs->transfer_ns));
}
