/* cadence.h - whether sharded state is copied after each step (--host-failures), or at intervals.
 *
 *     from        to          when
 *     each step   intervals   a set was not written or did not arrive; with auto, the credit is
 * spent intervals   each step   a set has arrived whole; with auto, it also cost under 4 % of a
 * step
 *
 * With auto, each step earns 5 % of its time as credit, and copying spends it. One slow transfer
 * therefore changes nothing, and the cost over many steps stays under 5 %. All workers judge the
 * same samples, so all decide alike. */
#ifndef CORE_CADENCE_H
#define CORE_CADENCE_H

#include <stdbool.h>
#include <stdint.h>

enum { CADENCE_AUTO = -1, CADENCE_MAX_FAILURES = 8 };
#define CADENCE_FAILURES_EXPECTED "auto, or 0 to 8 hosts"

/* Parses "auto" or a number of hosts. Returns false for any other text, and leaves *count. */
bool cadence_parse_failures(const char *text, int64_t *count);

struct cadence {
    int64_t failures; /* CADENCE_AUTO, or the user's number; 0: always at intervals */
    bool is_each_step;
    bool has_credit; /* a step was measured */
    int64_t credit_ns;
};

/* The workers' measurements of the newest set of copies, and of the steps since. */
struct cadence_sample {
    int64_t step_ns;     /* one step, without copying */
    int64_t work_ns;     /* writing and removing files, and processor time for the transfer */
    int64_t transfer_ns; /* from the start of the transfer to its end */
    int64_t waited_ns;   /* for the transfer, after the step */
    bool is_under_way;   /* the transfer has not ended */
    bool has_failed;     /* a copy was not written, or did not arrive */
};

struct cadence cadence_begin(int64_t failures);
/* Call this when the next set is due. Returns true if the workers must wait for the transfer, and
 * then ask again; the cadence is unchanged in that case. */
bool cadence_judge(struct cadence *cadence, const struct cadence_sample *sample);

/* What one copy of a script's state costs one rank. */
struct cadence_costs {
    int64_t standstill_ns; /* The training waits. */
    int64_t processor_ns;  /* in the background: checksums, sending and receiving */
    int64_t transfer_ns;   /* The network carries the copy. */
    double idle_cores;     /* the rank's share of the cores that the training leaves idle */
};

/* Returns the shortest time between two copies that keeps three limits:
 *
 *     the standstill   1 % of the time
 *     the processor    half of the idle cores, but at least 1 % and at most half of one core
 *     the transfer     half of the time
 *
 * mtbf_ns is the task's running time for each failure so far, or 0 without any. If repeated steps
 * would cost more than further copies, the limits of 1 % give way to the optimum of interval.h. */
int64_t cadence_interval_ns(const struct cadence_costs *costs, int64_t mtbf_ns);

#endif
