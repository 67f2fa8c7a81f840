/* segments.h - removes MPI shared memory that dead processes left on this host.
 *
 * Open MPI creates /dev/shm/sm_segment.HOST.USER.JOB.RANK for each member, and removes it in
 * MPI_Finalize. A killed member's segment stays, and takes memory that local copies need. */
#ifndef LAUNCH_SEGMENTS_H
#define LAUNCH_SEGMENTS_H

#include <stdint.h>

/* Removes all segments of this user and host that no process has open or mapped, even those of
 * other tasks. Returns how many were removed. */
uint32_t segments_remove(void);

#endif
