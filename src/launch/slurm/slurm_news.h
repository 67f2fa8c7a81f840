/* slurm_news.h - reports what Slurm does not tell the job script: signals to the job's
 * steps (scancel --signal, preemption), a changed time limit, and draining nodes. */
#ifndef LAUNCH_SLURM_NEWS_H
#define LAUNCH_SLURM_NEWS_H

#include "launch/batch/batch.h"

/* Listens through child processes, which child_kill_below spares. `stop` ends them without waiting.
 * Draining nodes are reported only with gives_back, because Slurm lets running jobs finish there.
 */
extern const struct batch_listener slurm_listener;

/* `onward-host hear' waits in a job step for a signal, and prints "signal N". */
int slurm_hear(void);
/* `onward-host limit' polls Slurm, and prints "end SECONDS" for each answer. */
int slurm_follow_limit(void);
/* `onward-host watch' polls Slurm, and prints "drain HOST" or "undrain HOST" for each change. */
int slurm_watch(void);

/* `onward-host deputize' runs on a second node, and requeues the job if the script's node is lost.
 * With --no-kill, Slurm would otherwise keep the job running without a launcher. */
int slurm_deputize(void);

#endif
