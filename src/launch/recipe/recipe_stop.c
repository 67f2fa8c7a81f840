/* recipe_stop.c - see recipe_stop.h. */
#include "launch/recipe/recipe_stop.h"

#include <math.h>

/* The launcher needs ending_s to end the task and requeue the job, and last_s after a late code. */
static const double ending_s = 12, last_s = 3, least_limit_s = 600;

double recipe_stop_lead_s(const struct stop_times *times)
{
    double stop_s =
        times->longest_s > 0 ? 2 * times->longest_s : fmin(times->guess_s, times->allocation_s / 4);
    if (times->loses_all) /* The next stop may meet a longer phase than the measured ones. */
        stop_s = fmax(stop_s, fmin(times->guess_s, times->allocation_s / 100));
    return ending_s + fmin(stop_s + times->looks_every_s, times->allocation_s / 2);
}

double recipe_stop_limit_s(const struct stop_times *times, double left_s)
{
    double limit_s = fmax(least_limit_s, 4 * fmax(times->guess_s, times->longest_s));
    return fmin(limit_s, fmax(left_s - last_s, ending_s));
}

/* A code that was asked may have finished all the same. Without a sign of that, it goes on. */
enum recipe_end recipe_stop_judge(const struct end_facts *facts)
{
    bool is_early =
        facts->sign == SIGN_UNFINISHED || (facts->sign == SIGN_NONE && facts->was_asked);
    if (facts->status == 0 && !is_early)
        return END_FINISHED;
    bool has_reason = facts->was_asked || (facts->has_own_limit && is_early);
    bool is_orderly = facts->status == 0 || (facts->is_stop_status && has_reason);
    return is_orderly && facts->has_written ? END_STOPPED : END_BROKEN;
}
