/* freeze.h - stops the members on other hosts when their mpirun ends, and finds the dead hosts.
 *
 * Such members would poll in MPI until the probe kills them, and take the cores from the next
 * start. One datagram makes a member's parent, onward-rank, stop it with SIGSTOP. A kill instead
 * would make the other members report losses, and would hide the member's children from the probe.
 *
 * The parent confirms the order. mpirun names only one lost host, but every dead host fails to
 * confirm. The result only guides the early start (early.h). The probe still kills the members, and
 * decides which hosts are used. */
#ifndef LAUNCH_FREEZE_H
#define LAUNCH_FREEZE_H

struct supervisor;

/* Freezes the members as soon as mpirun announces its end, and waits up to a second for that end.
 * mpirun needs much longer while polling members share its cores. */
void freeze_look(struct supervisor *s);

/* Call this when the incarnation is over. Sets is_mute for each host that does not confirm. Returns
 * within a second. */
void freeze_members(struct supervisor *s);

#endif
