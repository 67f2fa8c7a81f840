/* slurm_news.h - what Slurm does to a job while it runs, as far as the job script is not told:
 * signals to the job's steps (scancel --signal, preemption), and nodes that are to be drained. */
#ifndef LAUNCH_SLURM_NEWS_H
#define LAUNCH_SLURM_NEWS_H

#include <stdbool.h>
#include <sys/types.h>

#include "batch.h"

/* Listens through child processes. `stop` does not end them: the caller does (child_kill_all).
 * Draining nodes are reported only with gives_back, because Slurm lets running jobs finish there.
 * Set ONWARD_INCARNATION before `start`: a job step may outlive its srun, and the next start finds
 * the step by that variable. */
extern const struct batch_listener slurm_listener;

/* The other ends, in onward-host. hear: waits in a job step for a signal, and prints "signal N".
 * watch: asks Slurm again and again which nodes of the job are being drained, and prints "drain
 * HOST" and "undrain HOST" as it changes; never returns otherwise than by a signal or a broken
 * pipe. */
int slurm_hear(void);
int slurm_watch(void);

/* The deputy of the launcher on another node: asks Slurm again and again whether the job still has
 * the node that its script runs on. Once it has not, puts the job back into the queue and returns:
 * with --no-kill Slurm would let the rest of the job run on, with nobody to lead it. */
int slurm_deputize(void);

#endif
