/* interval.h - derives the checkpoint interval from a checkpoint's cost and the rate of failures.
 *
 * The interval is sqrt(2 C M), where C is the cost and M the mean time between failures. See J. W.
 * Young, CACM 17, 1974, and J. T. Daly, Future Generation Computer Systems 22, 2006 (eq. 37, first
 * order). Until it is measured, C is one second. M starts at one day, a prior that weighs as much
 * as an eighth of a failure. */
#ifndef CORE_INTERVAL_H
#define CORE_INTERVAL_H

#include <stdint.h>

struct interval {
    int64_t cost_us;     /* moving average; 0: none was measured */
    int64_t observed_us; /* total running time */
    int64_t failures;    /* failures during observed_us */
};

/* Takes over the measurements of an earlier incarnation. A cost_us of 0 means unknown. */
void interval_remember(struct interval *interval, int64_t cost_us, int64_t observed_us,
                       int64_t failures);
void interval_observe_cost(struct interval *interval, int64_t cost_us);
void interval_observe_time(struct interval *interval, int64_t elapsed_us);
void interval_observe_failure(struct interval *interval);

/* Mean time between failures, prior included. */
int64_t interval_mtbf_us(const struct interval *interval);

/* Returns sqrt(2 C M), in whole milliseconds. */
int64_t interval_optimum_us(int64_t cost_us, int64_t mtbf_us);

/* Returns the interval, clamped to [min_us, max_us]. A max_us of 0 means one hour, or min_us if
 * that is longer. */
int64_t interval_us(const struct interval *interval, int64_t min_us, int64_t max_us);

#endif
