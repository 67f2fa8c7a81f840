/* job_end.h - acts at the end of the job script, after the launcher of its last line has exited.
 *
 * The batch system kills all processes as soon as the script has ended. So a process traces the
 * script's shell, which then waits at its exit. Where the kernel forbids that, nothing happens. */
#ifndef LAUNCH_JOB_END_H
#define LAUNCH_JOB_END_H

#include <sys/types.h>

/* Calls `act` in a new process if the script exits with status 0. Call this last. */
void job_end_watch(pid_t script, void (*act)(void));
/* Ends such a process of an earlier line, since a shell has only one tracer. */
void job_end_withdraw(pid_t script);

#endif
