/* rhythm.h - how often the workers verify their work (--verify), from what it costs.
 *
 * A comparison checks that all workers hold the same state. A doubled step is done twice, the
 * second time with the subtasks dealt out to other workers. */
#ifndef CORE_RHYTHM_H
#define CORE_RHYTHM_H

#include <stdbool.h>
#include <stdint.h>

enum { RHYTHM_OFF = -1, RHYTHM_AUTO = 0 };

/* Parses "off", "auto" or a positive number of steps. Returns false for any other text. */
bool rhythm_parse(const char *text, int64_t *every);

/* The workers agree on these measured times: the smallest step_ns of any worker, and the largest of
 * each other value. */
struct rhythm_costs {
    int64_t step_ns;    /* duration of a normal step, at least 1 */
    int64_t compare_ns; /* duration of a comparison, including copying the verified state */
    int64_t double_ns;  /* delay that a doubled step caused; 0: none was done yet */
    int64_t open_ns;    /* since the epoch opened */
};

/* These return the next step after `step` to compare at, and the next one to double. `every` is
 * RHYTHM_AUTO or a number of steps. */
int64_t rhythm_next_comparison(int64_t every, int64_t step, const struct rhythm_costs *costs);
int64_t rhythm_next_doubled(int64_t every, int64_t step, const struct rhythm_costs *costs);

#endif
