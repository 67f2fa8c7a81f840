/* slurm_ask.h - queries Slurm's controller through Slurm's own commands. */
#ifndef LAUNCH_SLURM_ASK_H
#define LAUNCH_SLURM_ASK_H

#include <stdbool.h>

#include "base/process/captured_command.h"
#include "launch/batch/batch.h"

/* Runs squeue, sinfo or scontrol for at most limit_s. The user's SQUEUE_* and SINFO_* variables are
 * ignored, because some hide jobs and nodes. Times are printed in seconds since 1970. Returns false
 * if there is no answer, with the reason in result->error_line. */
bool slurm_ask(char *const *command, double limit_s, struct captured_result *result);

/* Returns the job's Slurm state, such as RUNNING, or "over" if Slurm has forgotten the job. Returns
 * NULL if the state is unknown. The text is valid until the next call. */
const char *slurm_ask_state(void);
/* Returns whether Slurm says that any job has ended, or has forgotten it. */
bool slurm_ask_has_ended(const char *id);

/* Returns when the job's time ends, in seconds since 1970, or "" if unknown. The text is valid
 * until the next call. */
const char *slurm_ask_end_time(void);

/* Returns the job's time of submission, which each requeue sets anew, or 0. */
double slurm_ask_submit_time_s(void);

/* Asks which nodes the job still has, since Slurm removes lost ones. The caller clears hosts. A
 * failure returns ONWARD_ERR_IO with Slurm's message. */
int slurm_ask_hosts(struct hosts *hosts, struct error *error);

/* See struct batch_system. */
void slurm_list_steps(const struct places *places, const char *launchers,
                      struct batch_steps *steps);

/* Requeues the job, which must be running, and prints the result. If Slurm's controller does not
 * answer, the request is repeated while the job exists, for at most a day. If the job may not be
 * requeued, its script is submitted as a new job. */
void slurm_requeue(void);
/* Adds these hosts to the excluded nodes of the job. Slurm allows that only after the requeue. */
void slurm_avoid_hosts(const char *hosts);

/* Ends a job that has lost its script. Only a script can give a job the state COMPLETED. So the job
 * of a complete task is requeued, and its script then finds nothing to do. Others are cancelled. */
void slurm_end_job(bool is_complete);

#endif
