/* slurm.h - the allocation of Slurm that onward runs in, as Slurm describes it to a job. */
#ifndef LAUNCH_SLURM_H
#define LAUNCH_SLURM_H

#include <stdbool.h>
#include <stddef.h>

#include "launch/batch/batch.h"
#include "launch/hosts/hosts.h"
#include "launch/hosts/places.h"

/* Returns whether SLURM_JOB_ID is set, as under sbatch or salloc. */
bool slurm_is_inside(void);

/* The ID of the job, or NULL. */
const char *slurm_job(void);

/* Returns the name of this job for Slurm's commands, or NULL. An array element is named
 * ARRAYJOB_ELEMENT, because the last element's ID also denotes the whole array. */
const char *slurm_job_name(void);

/* Returns when the job's time ends, in seconds since 1970. Returns 0 outside a job or if the time
 * is unknown. */
double slurm_end_time_s(void);

/* Reads the job's hosts from SLURM_JOB_NODELIST; the caller clears them. Slots come from
 * SLURM_TASKS_PER_NODE. With by_cpus, or without that variable, they come from
 * SLURM_JOB_CPUS_PER_NODE. ONWARD_ERR_INPUT names a missing or invalid variable. */
int slurm_hosts(bool by_cpus, struct hosts *hosts, struct error *error);

/* Sets each host's slots from a list such as "2(x3),1", which means 2, 2, 2, 1. `where` names the
 * variable for messages. An error leaves the slots unchanged. */
int slurm_take_counts(const char *text, const char *where, struct hosts *hosts,
                      struct error *error);

/* Returns ONWARD_ERR_INPUT if Slurm says that the job is not running. Without an answer in time,
 * the job is assumed to run. */
int slurm_check_job(struct error *error);

/* Removes the host from the job, and updates this process's Slurm variables. The call has a time
 * limit. A refusal is ONWARD_ERR_IO with Slurm's message. */
int slurm_give_host(const struct places *places, const char *host, struct error *error);

/* The first function runs the second one in the background, as `onward-host shed HOST,...
 * [urgent]'. */
void slurm_shed_hosts(const struct places *places, const struct hosts *lost,
                      enum batch_shedding need);
int slurm_shed(const char *list, bool is_urgent);

/* The name of onward's own steps, before that of their task. */
#define SLURM_OWN_STEP "onward:"

/* `onward-host reach HOST COMMAND...': runs a shell command on a host of this job or of a joined
 * job. The command gets its own job step, which shares the job's resources and can fail alone.
 * Returns only if srun cannot be started. */
int slurm_reach(int argc, char **argv);

extern const struct batch_growing slurm_growing;

#endif
