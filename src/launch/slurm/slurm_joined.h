/* slurm_joined.h - remembers which other Slurm job lent each host to the task. The list is kept in
 * the environment as ONWARD_JOINED=HOST=JOB[:GPUS],... so that `onward-host reach' inherits it
 * through mpirun. */
#ifndef LAUNCH_SLURM_JOINED_H
#define LAUNCH_SLURM_JOINED_H

#include <stdbool.h>

#include "launch/hosts/hosts.h"

enum { SLURM_JOINED_JOB_BYTES = 64 };

/* Returns how many GPUs the current job has on this host. */
uint32_t slurm_count_gpus(void);

/* These add and remove the hosts of a job. They fail only if memory runs out. */
int slurm_joined_add(const struct hosts *hosts, const char *job, uint32_t gpus,
                     struct error *error);
int slurm_joined_drop(const char *job, struct error *error);

/* Finds the job that lent the host, and its GPUs there. Returns false for a host of the task's own
 * job. */
bool slurm_joined_find(const char *host, char job[SLURM_JOINED_JOB_BYTES], uint32_t *gpus);

/* Returns all lent hosts as ",n4,n5", or NULL if memory runs out. The caller frees the text. */
char *slurm_joined_names(void);

#endif
