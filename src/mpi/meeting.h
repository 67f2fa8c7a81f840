/* meeting.h - lets the ranks of MPI_COMM_WORLD share some bytes before they open the task.
 *
 * A relay needs its program's options to open the task, but not every host has a program that is
 * ready. A failure of MPI ends the job here, as it does in MPI_Init. */
#ifndef MPI_MEETING_H
#define MPI_MEETING_H

#include <stddef.h>

struct transport;

/* Initializes MPI, and returns the rank of this process. */
int meeting_begin(void);

/* Collective. A rank with *size 0 gets the bytes of the lowest rank that has some, if there is one.
 * `bytes` must have room for those, which are fewer than 2^24. A rank that has waited for a while
 * calls `pause` again and again. That function should sleep briefly, and must leave `bytes` alone.
 */
void meeting_share(void *bytes, size_t *size, void (*pause)(void *context), void *context);

/* Leaves the end of MPI to the transport, as if that had initialized it. */
void meeting_hand_over(struct transport *transport);

#endif
