/* job_script.h - the process of the job script that has started this launcher.
 *
 * Without `exec' that process is a shell. Slurm signals only the shell for --signal=B:, and kills
 * the launcher as soon as the shell has died. The shell also runs its next line as soon as the
 * launcher has exited. These calls prevent both. */
#ifndef LAUNCH_JOB_SCRIPT_H
#define LAUNCH_JOB_SCRIPT_H

#include <stdbool.h>
#include <sys/types.h>

/* Notes the script's process, if that is this process or an ancestor. Call this first. */
void job_script_find(pid_t script);
/* Returns that process, or 0. */
pid_t job_script_pid(void);
/* Returns whether the script is another process, which may have further lines. */
bool job_script_waits(void);
/* Returns whether the script runs no other line until this process has ended. */
bool job_script_has_one_line(void);

/* Redirects SIGTERM, SIGUSR1 and SIGUSR2 from the script to this process, which blocks them from
 * now on. The script pauses at such a signal until this process ends. A helper traces the script
 * for that, so the result is false where the kernel forbids ptrace. */
bool job_script_hold(void);
/* Returns whether the script pauses at a signal. */
bool job_script_is_held(void);
/* Lets the script have its signals again. */
void job_script_release(void);

/* Ends a script that waits, so that none of its further lines runs. Usually ends this process too.
 */
void job_script_end(bool runs_exit_trap);

/* These search a script's text, less its comments. Does it run srun or mpirun without onward, below
 * a line with onward? Does it submit or requeue a job? Does it requeue one? */
bool job_script_launches_later(const char *text);
bool job_script_submits(const char *text);
bool job_script_requeues(const char *text);

#endif
