/* outage.c - decides whether a failure is an outage, and how long the task waits for its end.
 *
 * An outage is a fault outside of the program and its hosts, such as a file server that is away.
 * It lasts from the first evidence until the task completes a new step. */
#include "core/supervisor/internal.h"

static const double first_pause_s = 5, longest_pause_s = 120;
/* No controller runs that would stop for the job's time limit. The requeue needs so long. */
static const double before_job_end_s = 60;

/* A task without a step has nothing to lose, and its user is probably still watching. */
bool supervisor_sees_outage(const struct supervisor *s, const struct program_failure *failure,
                            int64_t step)
{
    bool has_stepped = step > 0 || s->furthest_step > 0 || s->policy.is_requeued;
    bool has_passed = s->has_had_lineup || s->policy.is_requeued;
    /* A repeated step may not print its error again. */
    bool is_as_before = failure->signature != 0 && failure->signature == s->outage.signature &&
                        step <= s->outage.step && s->furthest_step <= s->outage.step;
    return failure->is_known && has_stepped && s->policy.outage_s > 0 && !s->stop.is_asked &&
           (failure->has_fault || is_as_before ||
            (failure->is_early && has_passed && !failure->may_be_host));
}

/* The outage's first failure may have looked like a bug, and has then used a restart. */
static void begin(struct supervisor *s)
{
    s->outage = (struct outage){.until_s = s->now_s + s->policy.outage_s,
                                .pause_s = first_pause_s / 2,
                                .step = s->furthest_step};
    if (s->run.has_used_restart && s->budget.used > 0)
        s->budget.used--;
}

enum task_ending outage_account(struct supervisor *s)
{
    const struct aftermath *after = &s->run.aftermath;
    struct outage *outage = &s->outage;
    budget_account(&s->budget, after->step, after->checkpoint_step, after->ran_s);
    s->budget.stuck = 0;
    s->blamed = (struct culprit){.is_known = false};
    s->blamed_signature = 0;
    if (outage->until_s == 0 || s->furthest_step > outage->step)
        begin(s);
    else if (s->now_s >= outage->until_s)
        return ENDING_OUTAGE;
    outage->signature = after->failure.has_fault ? after->failure.signature : outage->signature;
    outage->pause_s = 2 * outage->pause_s < longest_pause_s ? 2 * outage->pause_s : longest_pause_s;
    double retry_s = s->now_s + outage->pause_s;
    s->next.not_before_s = retry_s < outage->until_s ? retry_s : outage->until_s;
    s->next.is_free = s->next.follows_outage = true;
    return ENDING_NONE;
}

bool outage_outlasts_job(const struct supervisor *s)
{
    return s->policy.job_end_s != 0 && s->now_s > s->policy.job_end_s - before_job_end_s;
}
