/* slurm_script.h - the script of this job: its directives, and its submission as a new job. */
#ifndef LAUNCH_SLURM_SCRIPT_H
#define LAUNCH_SLURM_SCRIPT_H

#include "launch/batch/batch.h"

/* Returns the script's first 8 KiB, or NULL if the job has none or Slurm does not answer. */
const char *slurm_script_text(void);
/* Returns where the value of the last such option in a line of #SBATCH begins, or NULL. */
const char *slurm_script_option(const char *script, const char *name);
/* Returns how long before the job's end a value of --signal may reach the script alone, or 0. */
double slurm_signal_lead_s(const char *value);

/* These are the functions of struct batch_system with the same names. */
double slurm_warning_lead_s(void);
double slurm_asked_limit_s(void);
void slurm_restore_limit(double limit_s);
/* Delays the requeued job, or the one that was submitted in its place. */
void slurm_delay(double delay_s);
void slurm_check_spare(void);
void slurm_prepare_requeue(void);
bool slurm_allows_requeue(void);
bool slurm_ends_with_host(void);
enum batch_preemption slurm_find_preemption(void);

/* Returns whether the job is known to have --no-kill. */
bool slurm_has_no_kill(void);
/* Returns NULL if a job like this one can start without these nodes, or else Slurm's objection. */
const char *slurm_try_excluding(const char *nodes);

/* If the job may not be requeued, submits its script as a job that follows it, and prints the
 * result. Returns false if it has not tried that. */
bool slurm_submit_again(void);

#endif
