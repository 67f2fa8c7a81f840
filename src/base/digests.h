/* digests.h - what a program with the block writes about kept items for its drill.
 *
 * Each rank has for each of its starts two files in the run directory. "digests" has a line for
 * each item and step. "pointers" has one for each item that holds an address, at some of the steps.
 *
 *     STEP CHECKSUM NAME
 *     OFFSET NAME
 *
 * A third file, "finalized", is empty, and tells that the rank has called MPI_Finalize. */
#ifndef BASE_DIGESTS_H
#define BASE_DIGESTS_H

/* If this variable is set, the block writes the lines whenever it saves. */
#define DIGESTS_VARIABLE "ONWARD_DIGESTS"
/* With such a value the block runs only at one step, or never for -1. The second number is a pause
 * in each step, in nanoseconds. */
#define DIGESTS_ONE_STEP_FORMAT "step=%lld,pause=%lld"
/* In a job step the program ends after so many steps, as under `onward run --steps`. */
#define DIGESTS_STEPS_VARIABLE "ONWARD_DIGESTS_STEPS"
/* The arguments are the run directory, the kind of file, the start from 1, and the rank. */
#define DRILL_PATH_FORMAT "%s/logs/%s.%lld.%d"

#endif
