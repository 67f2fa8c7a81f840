/* stopwatch.c - see stopwatch.h. */
#include "runtime/member/stopwatch.h"

#include "base/clock.h"

static void take_lap(struct stopwatch *watch)
{
    if (watch->slowdown > 1)
        sleep_ns((int64_t)((watch->slowdown - 1) * (double)(clock_ns() - watch->since_ns)));
    int64_t now_ns = clock_ns();
    *(watch->is_in_sum ? &watch->subtask_ns : &watch->rest_ns) += now_ns - watch->since_ns;
    watch->since_ns = now_ns;
}

void stopwatch_run(struct stopwatch *watch, bool runs)
{
    if (runs == (watch->since_ns != 0))
        return;
    if (!runs)
        take_lap(watch);
    watch->since_ns = runs ? clock_ns() : 0;
}

void stopwatch_set_sum(struct stopwatch *watch, bool is_in_sum)
{
    if (watch->since_ns != 0 && is_in_sum != watch->is_in_sum)
        take_lap(watch);
    watch->is_in_sum = is_in_sum;
}
