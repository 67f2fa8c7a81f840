/* segments.h - removes MPI shared memory that dead processes left on this host.
 *
 * Open MPI creates a file in /dev/shm for each process, and removes it in MPI_Finalize. A killed
 * member's segment stays, and takes memory that local copies need. */
#ifndef LAUNCH_SEGMENTS_H
#define LAUNCH_SEGMENTS_H

#include <sys/types.h>

/* Removes all segments of this user that no process uses, even those of other tasks. */
void segments_remove(void);
/* Removes the segments of a member that has just ended. Its peers keep them mapped, so
 * segments_remove would leave them until the task ends. */
void segments_remove_of(pid_t member);

#endif
