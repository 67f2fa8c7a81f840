/* digests.h - what libonward-world writes about kept items for `onward drill --restore`.
 *
 * Each rank of each incarnation has two files in the run directory. "digests" has a line for each
 * item and step. "pointers" has one for each item that holds an address, at some of the steps.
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
/* The arguments are the run directory, the kind of file, the incarnation and the rank. */
#define DRILL_PATH_FORMAT "%s/logs/%s.%lld.%d"

#endif
