/* lost_daemons.h - keeps mpirun from learning that it has lost a daemon.
 *
 * PRRTE 3 ends the whole job when the connection to one daemon breaks. In an mpirun that has
 * LOST_DAEMONS_VARIABLE, a broken connection from another host looks silent instead, and takes
 * whatever is written to it. The launcher gets a report, and tells the members who has died. */
#ifndef GUARD_LOST_DAEMONS_H
#define GUARD_LOST_DAEMONS_H

/* Holds the abstract name of the launcher's socket for mpirun's agents. A report is one packet
 * there: a NUL, the value of ONWARD_START, a blank, and the IP address of the daemon's host. */
#define LOST_DAEMONS_VARIABLE "LOST_DAEMONS_OF_ONWARD"

/* Call this once, in a process of PRRTE. Its children do not get the variable. */
void lost_daemons_begin(void);
/* Takes a connection that has been accepted from another host. `address` is in network order. */
void lost_daemons_watch(int fd, int family, const void *address);

#endif
