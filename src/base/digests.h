/* digests.h - the checksums of kept items, which libonward-world writes for `onward drill
 * --restore`.
 *
 * Each rank of each incarnation has a file in the run directory, with a line for each item and
 * step:
 *
 *     STEP CHECKSUM NAME */
#ifndef BASE_DIGESTS_H
#define BASE_DIGESTS_H

/* If this variable is set, the block writes the lines whenever it saves. */
#define DIGESTS_VARIABLE "ONWARD_DIGESTS"
/* The arguments are the run directory, the incarnation and the rank. */
#define DIGESTS_PATH_FORMAT "%s/logs/digests.%lld.%d"

#endif
