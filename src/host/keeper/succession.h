/* succession.h - the variables that a launcher and a keeper exchange about the lease.
 *
 * Their names do not begin with ONWARD_, because those reach every process of the task. */
#ifndef HOST_SUCCESSION_H
#define HOST_SUCCESSION_H

/* For a keeper: "LINEAGE TERM RUN" if its launcher holds a lease. RUN is from rundir_number. */
#define LEASE_VARIABLE "LEASE_OF_ONWARD"

/* For a launcher that a keeper starts: "LINEAGE TERM ERRAND". The keeper has won that term, and the
 * errand is an enum election_verdict. */
#define SUCCESSOR_VARIABLE "SUCCESSOR_OF_ONWARD"

/* In the run directory: the output of a launcher that has no terminal and no job's file. */
#define LAUNCHER_LOG "logs/launcher.log"

#endif
