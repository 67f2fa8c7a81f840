/* repeated_output.h - keeps a restored program from printing again what its job's logs have.
 *
 * A rank notes the last step whose lines it has shown. A restart prints to logs/rank-N.repeated
 * until it has passed that step. The calls do nothing outside of a batch job. */
#ifndef WORLD_REPEATED_OUTPUT_H
#define WORLD_REPEATED_OUTPUT_H

#include <stdbool.h>
#include <stdint.h>

/* Call this after the files have begun. */
void repeated_output_begin(bool restores);
/* The program has reached its block, with so many complete steps. */
void repeated_output_pass(int64_t step);
/* The files have been noted at this step. */
void repeated_output_note(int64_t step);
/* The task stops at this block. */
void repeated_output_stop(void);
/* The program ends. If it does so in a repeated step, its last lines are shown, as they may tell
 * why. */
void repeated_output_end(void);

#endif
