/* pbs.h - declarations shared by the files that support PBS Professional and OpenPBS. */
#ifndef LAUNCH_PBS_H
#define LAUNCH_PBS_H

/* The names of the variables, other than PBS_*, that PBS and its cgroup hook set for each host. The
 * list ends with NULL. */
extern const char *const pbs_host_variables[];

/* `onward-host reach HOST COMMAND...': runs COMMAND by a shell on a host of the job, as a task of
 * PBS, and prints its output. */
int pbs_reach(int argc, char **argv);

/* `onward-host answer HOST PORT TOKEN COMMAND...' is the remote end of pbs_reach. Returns only if
 * the command cannot be started. */
int pbs_answer(int argc, char **argv);

#endif
